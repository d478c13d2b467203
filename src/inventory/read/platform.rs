//! `[platform]`: components of the catalogue, and `[[platform.manifests]]`.

use super::ssh::{path, paths};
use crate::diag::toml::{At, Table, Value};
use crate::inventory::{Places, catalogue, keys::elsewhere, raw::Manifests};
use crate::model::platform::chart::{Chart, Hooks, Origin, Published, Values};
use crate::model::platform::manifest::{Phase, Source};
use crate::model::{
    platform::component::Component,
    value::{invalid::Invalid, secret::Secret},
};

pub fn platform(mut table: Table<'_>, places: &Places) -> (Vec<At<Component>>, Vec<Manifests>) {
    let components = catalogue::chosen(&mut table, places);
    let given = table.tables("manifests").into_iter().filter(|table| !table.entries().is_empty());
    let manifests = given.map(|table| entry(table, places)).collect();
    table.finish(elsewhere);
    (components, manifests)
}

fn entry(mut table: Table<'_>, places: &Places) -> Manifests {
    table.need("name", "`name = \"shop\"`");
    let (name, namespace) = (table.parsed("name"), table.parsed("namespace"));
    let source = match table.value("chart") {
        Some(given) => {
            refuse(&mut table, &["path"], "an entry has either `path` or `chart`", "give each its own entry");
            table.need("namespace", "`namespace = \"shop\"`, which a chart needs");
            chart(&mut table, &given, places).map(Source::Chart)
        }
        None => {
            let keys = ["repository", "version", "values", "hooks", "api-versions"];
            refuse(&mut table, &keys, "it has no effect without `chart`", "set `chart`, or remove it");
            table.need("path", "`path = \"manifests/shop\"`, a folder or a file, or `chart` for a Helm chart");
            path(&mut table, "path", places).map(Source::Path)
        }
    };
    let phase = table.choice("phase", &[("pod-network", Phase::PodNetwork), ("workloads", Phase::Workloads)]);
    let needs = table.value("needs").map(|needs| needs.one_or_more().iter().filter_map(Value::parsed).collect());
    table.finish(elsewhere);
    Manifests { name, namespace, source, phase, needs }
}

fn chart(table: &mut Table<'_>, given: &Value<'_>, places: &Places) -> Option<Chart> {
    let read = |value: &Value<'_>| match value.as_table() {
        Some(_) => Some(Values::Table(Secret::new(value.json()?.to_string()))),
        None => paths(value, places).pop().map(Values::File),
    };
    let values = table.value("values").iter().flat_map(Value::one_or_more).filter_map(|value| read(&value)).collect();
    let hooks = table.choice("hooks", &[("apply", Hooks::Apply), ("skip", Hooks::Skip)]).map(|it| it.value);
    let apis = table.one_or_more("api-versions").into_iter().map(|it| it.value).collect();
    Some(Chart { origin: origin(table, given, places)?, values, hooks, apis })
}

fn origin(table: &mut Table<'_>, given: &Value<'_>, places: &Places) -> Option<Origin> {
    let (repository, version, text) = (table.value("repository"), table.value("version"), given.text()?.value);
    let (repository, name) = match (repository, text.rsplit_once('/')) {
        (Some(repository), _) => (repository.parsed().map(|it| it.value), given.parsed().map(|it| it.value)),
        (None, Some((registry, name))) if text.starts_with("oci://") => {
            let parts = registry.parse().and_then(|registry| Ok((registry, name.parse()?)));
            parts.inspect_err(|why| given.refuse(why)).ok().unzip()
        }
        (None, _) if text.contains("://") => {
            let why = Invalid::new("`chart` can't be such a URL");
            given.refuse(
                &why.hint("set `repository` to the URL of the repository, and `chart` to the name of the chart"),
            );
            return None;
        }
        (None, _) => {
            let hint = "remove it, or set `repository`, too. Helm's `a/b` is `repository = \"@a\"` and `chart = \"b\"`";
            refuse(table, &["version"], "a chart on this machine has only one version", hint);
            return paths(given, places).pop().map(Origin::Local);
        }
    };
    table.need("version", "the version of the chart, such as `version = \"1.18.2\"`");
    let version = version?.parsed()?.value;
    Some(Origin::Published(Published { repository: repository?, name: name?, version }))
}

fn refuse(table: &mut Table<'_>, keys: &[&'static str], why: &str, hint: &str) {
    keys.iter().filter_map(|key| table.value(key)).for_each(|value| value.refuse(&Invalid::new(why).hint(hint)));
}

#[cfg(test)]
mod tests {
    use crate::inventory::{Places, parse};
    use crate::model::platform::{chart::Origin, manifest::Source};

    fn source(keys: &str) -> Result<Source, String> {
        let text = format!(
            "[cluster]\nname = 'a'\nkubernetes = '1.31.13'\n[[node]]\nname = 'a'\naddress = '10.0.0.1'\nrole = 'control-plane'\n\
             [[platform.manifests]]\nname = 'web'\nnamespace = 'web'\n{}",
            keys.replace("; ", "\n")
        );
        Ok(parse("x.toml", &text, &Places::default())
            .map_err(|problems| problems.render(false))?
            .manifests
            .remove(0)
            .source)
    }

    #[test]
    fn published_charts_have_the_names_that_helm_knows() {
        for (keys, reference, url) in [
            ("chart = 'web'; repository = 'https://example.com/'", "web", Some("https://example.com/")),
            ("chart = 'web'; repository = '@ours'", "ours/web", None),
            ("chart = 'web'; repository = 'oci://example.com/a/'", "oci://example.com/a/web", None),
            ("chart = 'oci://example.com:5000/a/web'", "oci://example.com:5000/a/web", None),
        ] {
            let Ok(Source::Chart(chart)) = source(&format!("{keys}; version = 'v1.2.3-rc.1'")) else {
                panic!("{keys}")
            };
            let Origin::Published(published) = chart.origin else { panic!("{keys}") };
            assert_eq!(published.reference(), (reference.to_owned(), url));
        }
    }

    #[test]
    fn keys_that_do_not_fit_are_refused() {
        for (keys, why) in [
            ("chart = 'a'; path = 'b'", "either `path` or `chart`"),
            ("path = 'a'; values = 'b'", "no effect without `chart`"),
            ("chart = 'jetstack/cert-manager'; version = '1.2.3'", "set `repository`, too"),
            ("chart = 'https://example.com/a'; version = '1.2.3'", "set `repository` to the URL"),
            ("chart = 'oci://example.com/a'", "`version = "),
            ("chart = 'oci://example.com/a'; version = '1.2'", "isn't an exact version"),
            ("chart = 'oci://example.com/a'; version = '^1.2.3'", "isn't an exact version"),
            ("chart = '--debug'; repository = '@a'; version = '1.2.3'", "isn't the name of a chart"),
            ("chart = 'a'; repository = 'example.com'; version = '1.2.3'", "isn't a repository"),
            ("chart = 'a'; repository = 'https://me:hunter2@example.com'; version = '1.2.3'", "has a login"),
            ("chart = 'a'; api-versions = ['a,b']", "isn't the name of an API"),
            ("path = 'a'; needs = ['web']", "no component or earlier entry is called web"),
            ("path = 'a'; phase = 'pod-network'", "set `kind = \"none\"`"),
            ("path = 'a'; [network]; kube-proxy = false", "set `kind = \"none\"`"),
            ("path = 'a'; [network]; ports = [4240]", "set `kind = \"none\"`"),
        ] {
            let refused = source(keys).unwrap_err();
            assert!(refused.contains(why) && !refused.contains("hunter2"), "{keys}: {refused}");
        }
    }
}
