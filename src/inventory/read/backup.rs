//! `[backup]`

use super::ssh::path;
use crate::diag::Problem;
use crate::diag::toml::{At, Table};
use crate::inventory::Places;
use crate::inventory::keys::elsewhere;
use crate::inventory::raw::{Backup, S3, Volumes};

pub fn backup(mut table: Table<'_>, places: &Places) -> Backup {
    let given = table.value("recipients").is_some();
    let backup = Backup {
        recipients: table.list("recipients"),
        schedule: table.parsed("schedule"),
        keep: table.number("keep", 1, 1000),
        s3: table.table("s3").filter(|table| !table.entries().is_empty()).map(|table| s3(table, places)),
        volumes: table.table("volumes").filter(|table| !table.entries().is_empty()).map(|table| volumes(table, places)),
    };
    if let (Some(schedule), true) = (&backup.schedule, backup.recipients.is_empty()) {
        // If `recipients` was set but refused, there is a problem already.
        if !given || table.find(&["recipients"]).is_some_and(|(_, value)| value.array().is_empty()) {
            let problem =
                Problem::at(schedule.span.clone(), "scheduled backups need an age recipient to encrypt them to");
            table.document().push(
                problem
                    .hint("create a key with age-keygen and add its recipient to [backup]: recipients = [\"age1…\"]"),
            );
        }
    }
    if let (Some(keep), false) = (&backup.keep, table.find(&["schedule"]).is_some()) {
        let problem = Problem::at(keep.span.clone(), "`keep` has no effect without a schedule");
        table.document().push(problem.hint("add a schedule, such as schedule = \"daily\", or remove `keep`"));
    }
    if let (Some((span, _)), false) = (table.find(&["s3"]), table.find(&["schedule"]).is_some())
        && backup.s3.is_some()
    {
        let problem = Problem::at(span, "`s3` has no effect without a schedule");
        table.document().push(problem.hint("add a schedule, such as schedule = \"daily\", or remove `s3`"));
    }
    table.finish(elsewhere);
    backup
}

/// `[backup.s3]`
fn s3(mut table: Table<'_>, places: &Places) -> S3 {
    table.need("endpoint", "`endpoint = \"https://s3.example.com\"`");
    table.need("bucket", "`bucket = \"backups\"`");
    table.need("credentials", "`credentials = \"~/.aws/credentials\"`, the file with the access key");
    let s3 = S3 {
        endpoint: table.parsed("endpoint"),
        bucket: table.parsed("bucket"),
        region: table.parsed("region"),
        prefix: table.parsed("prefix"),
        credentials: path(&mut table, "credentials", places),
    };
    table.finish(elsewhere);
    s3
}

/// `[backup.volumes]`
fn volumes(mut table: Table<'_>, places: &Places) -> At<Volumes> {
    table
        .need("password-file", "`password-file = \"volumes.key\"`, a file that you create with `openssl rand -hex 32`");
    let value = Volumes {
        password: path(&mut table, "password-file", places),
        credentials: path(&mut table, "credentials", places),
        schedule: table.parsed("schedule"),
        keep: table.number("keep", 1, 1000),
        except: table.list("except"),
    };
    let span = table.span();
    table.finish(elsewhere);
    At { value, span }
}
