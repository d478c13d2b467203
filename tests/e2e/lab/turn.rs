//! The right to use labs. There are two places: most tests take both, and have the machine to themselves.

use std::{fs::File, time::Duration};

/// It's released when it's dropped, or when the process ends. Tests that run `tests/lab/lab` without a
/// [`Lab`](super::Lab) need it, too.
pub struct Turn {
    /// The ID of the lab that belongs to this turn.
    pub id: String,
    _locks: Vec<File>,
}

impl Turn {
    /// Waits until no other test has a lab.
    pub fn wait() -> Turn {
        let places = places();
        for (id, file) in &places {
            file.lock().unwrap_or_else(|error| panic!("can't lock the lab {id}: {error}"));
        }
        Turn { id: places[0].0.clone(), _locks: places.map(|(_, file)| file).into() }
    }

    /// Waits until one place is free.
    pub fn shared() -> Turn {
        loop {
            if let Some((id, file)) = places().into_iter().find(|(_, file)| file.try_lock().is_ok()) {
                return Turn { id, _locks: vec![file] };
            }
            std::thread::sleep(Duration::from_millis(500));
        }
    }
}

/// To run the tests of two checkouts at once on a large machine, give one of them other labs with `KBOOTSTRAP_TEST_LAB`.
fn places() -> [(String, File); 2] {
    let first = std::env::var("KBOOTSTRAP_TEST_LAB").unwrap_or_else(|_| "e2e".into());
    [first.clone(), first + "b"].map(|id| {
        let path = format!("/run/lock/kbootstrap-{id}");
        (id, File::create(&path).unwrap_or_else(|error| panic!("{path}: {error} (end-to-end tests need root)")))
    })
}
