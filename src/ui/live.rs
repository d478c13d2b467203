//! A text that is updated in place.

use console::{Term, measure_text_width};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

use super::print::visible;
use crate::model::value::words::counted;

/// A text on standard output, which must be a terminal.
pub struct Live(ProgressBar);

impl Default for Live {
    fn default() -> Self {
        let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::stdout_with_hz(1));
        Self(bar.with_style(ProgressStyle::with_template("{msg}").expect("a valid template")))
    }
}

impl Live {
    /// Replaces the text.
    pub fn show(&self, text: &str) {
        self.0.set_message(fitted(&visible(text.trim_end()), Term::stdout().size()));
    }
}

/// The first lines of a text, as many as fit into this number of rows and columns, and how many are left out.
fn fitted(text: &str, (rows, columns): (u16, u16)) -> String {
    let (rows, columns) = (usize::from(rows), usize::from(columns.max(1)));
    let mut lines = Vec::new();
    let (mut height, mut fit) = (0_usize, 0);
    for line in text.lines() {
        lines.push(line);
        height += measure_text_width(line).div_ceil(columns).max(1);
        // The last row is for the remark.
        if height < rows {
            fit = lines.len();
        }
    }
    if height <= rows {
        return text.to_owned();
    }
    let remark = format!("{}: enlarge the window to see them", counted(lines.len() - fit, "more line"));
    lines.truncate(fit);
    lines.push(&remark);
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_window_shows_how_much_is_missing() {
        let text = "a\n\x1b[31mbb\x1b[0m\nccc\nd";
        assert_eq!(fitted(text, (4, 3)), text);
        assert_eq!(fitted(text, (3, 80)), "a\n\x1b[31mbb\x1b[0m\n2 more lines: enlarge the window to see them");
        assert_eq!(fitted(text, (4, 2)), "a\n\x1b[31mbb\x1b[0m\n2 more lines: enlarge the window to see them");
        assert_eq!(fitted(text, (1, 80)), "4 more lines: enlarge the window to see them");
    }
}
