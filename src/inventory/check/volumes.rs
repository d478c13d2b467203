//! Backups of volumes need a bucket, and volumes.

use crate::diag::Problem;
use crate::diag::toml::Document;
use crate::inventory::raw::Inventory;
use crate::model::platform::component::LOCAL_STORAGE;

pub fn check(document: &Document<'_>, raw: &Inventory) {
    let Some(volumes) = raw.backup.volumes.as_ref().filter(|_| document.is_whole()) else { return };
    let refuse = |why: &str, hint: &str| document.push(Problem::at(volumes.span.clone(), why).hint(hint));
    if raw.backup.s3.is_none() {
        refuse("backups of volumes need a bucket", "add [backup.s3], and a `schedule` to [backup]");
    }
    if !raw.components.iter().any(|it| it.value.name.as_str() == LOCAL_STORAGE) {
        refuse("only the volumes of `local-storage` are backed up", "add `local-storage = true` to [platform]");
    }
}

#[cfg(test)]
mod tests {
    use crate::inventory::{Places, parse};
    use crate::render::volumes::tests::INVENTORY;

    #[test]
    fn mistakes_are_refused() {
        for (old, new, why) in [
            ("local-storage = true", "", "add `local-storage = true`"),
            ("password-file = '/p'", "keep = 1", "openssl rand"),
            ("'kube-logs'", "'a/b/c'", "NAMESPACE/NAME"),
            ("s3 = {", "# {", "need a bucket"),
        ] {
            let refused = parse("x.toml", &INVENTORY.replace(old, new), &Places::default()).unwrap_err().render(false);
            assert!(refused.contains(why), "{old}: {refused}");
        }
    }
}
