//! `kbootstrap logs`: searches the logs of the cluster.

use clap::Args;
use http::StatusCode;

use super::{Format, Output, control_planes::Access, inventory::InventoryOption, reach, servers};
use crate::{
    engine::Failure,
    error::{Error, ExitStatus},
    model::platform::server::{LogRow, Server},
    platform::servers::{
        HttpError,
        logs::{self, Search},
    },
    ui::{self, print},
};

/// Search the logs of pods, hosts and the API
///
/// Needs the component `logs`. The query is in LogsQL: all words must occur, and FIELD:=VALUE selects by a field, such as
/// k8s.namespace.name, k8s.pod.name, k8s.node.name, journal.unit or audit.user. `--output json` shows all fields.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap logs --since 2h 'error k8s.namespace.name:=shop'")]
pub struct Logs {
    /// What to search for, or '*' for everything
    #[arg(value_name = "QUERY", required = true)]
    query: Vec<String>,

    /// Only lines of this last period, such as 15m, 2h or 7d
    #[arg(long, value_name = "DURATION", value_parser = period)]
    since: Option<String>,

    /// Show this many of the newest lines, or all with 0, in no particular order
    #[arg(long, short = 'n', value_name = "NUMBER", default_value_t = 200, conflicts_with = "follow")]
    limit: usize,

    /// Show new lines until Ctrl-C
    #[arg(long)]
    follow: bool,

    #[command(flatten)]
    inventory: InventoryOption,
}

fn period(text: &str) -> Result<String, &'static str> {
    super::period::seconds(text).map(|_| text.to_owned())
}

impl Logs {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let access = Access::new(&self.inventory.clone().into(), reach::connector())?;
        let replica = servers::find(&access, Server::VICTORIA_LOGS, output).await?.remove(0);
        let tunnel = servers::tunnel(&access, Server::VICTORIA_LOGS, &replica);
        let query = &self.query.join(" ");
        let search = Search { query, since: self.since.as_deref(), limit: self.limit, follow: self.follow };
        let is_full = logs::is_full(&tunnel).await;
        let mut rows = search.start(&tunnel).await.map_err(failed)?;
        match is_full {
            Ok(false) => {}
            Ok(true) => output.warn(&format!(
                "new lines are missing: VictoriaLogs on {} has too little disk space. A local volume needs 4 GiB free \
                 on that node; for another volume, raise `disk-gib` under [platform.logs]",
                replica.node
            )),
            Err(why) => output.warn(&format!("can't check whether VictoriaLogs accepts new lines: {why}")),
        }
        let (mut kept, mut count) = (Vec::new(), 0);
        while let Some(next) = rows.next().await.map_err(failed)? {
            count += next.len();
            if self.follow || self.limit == 0 {
                if !show(&next, output)? {
                    return Ok(ExitStatus::Done);
                }
            } else if count <= self.limit {
                kept.extend(next);
            } else {
                return Err(failed(HttpError::Unreadable(format!("it has more than {} lines", self.limit))).into());
            }
        }
        // A query that sorts has its own order.
        if !query
            .split('|')
            .skip(1)
            .any(|pipe| ["sort", "order", "first", "last"].iter().any(|it| pipe.trim_start().starts_with(it)))
        {
            kept.sort_by_cached_key(ui::log_time);
        }
        show(&kept, output)?;
        match count {
            _ if self.follow => return Err(Error::new("follow the logs").cause("VictoriaLogs has stopped").into()),
            0 => output.say("No lines match."),
            _ if count == self.limit => {
                // After most pipes, VictoriaLogs can't tell which are the newest.
                let which = if query.contains('|') { "only" } else { "the newest" };
                output.say(&format!("These are {which} {count}. For more, pass --limit."));
            }
            _ => {}
        }
        Ok(ExitStatus::Done)
    }
}

/// Returns whether somebody still reads the output.
fn show(rows: &[LogRow], output: &Output) -> Result<bool, Error> {
    super::output::is_read(match output.format() {
        Format::Human => print::result(&print::verbatim(&ui::logs(rows, output.paint()))),
        Format::Json => print::json(&ui::json::logs(rows)),
    })
}

fn failed(why: HttpError) -> Error {
    let error = Error::new("search the logs");
    match why {
        HttpError::Refused(StatusCode::BAD_REQUEST, _) => error
            .cause(why)
            .hint("select by a field with FIELD:=VALUE, and put text with special characters in double quotes, as in '\"GET /health\"'")
            .exit(ExitStatus::Usage),
        _ => error.cause(why).hint("try a shorter period with --since, or check `kubectl -n kube-logs get pods`"),
    }
}
