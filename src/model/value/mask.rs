//! Hides what looks like a password in text from nodes, the API and the user's files. Plans end up in pull requests.

/// Keys with secret values, and the suffixes of others.
const SECRET: [&str; 2] = ["auth", "authorization"];
const SECRET_ENDS: [&str; 13] = [
    "accesskey",
    "apikey",
    "credential",
    "credentials",
    "keydata",
    "pass",
    "passphrase",
    "passwd",
    "password",
    "privatekey",
    "secret",
    "secretkey",
    "token",
];

/// Whether a text contains a private key in PEM format.
pub fn has_private_key(text: &str) -> bool {
    text.contains("PRIVATE KEY-----") || text.contains("PRIVATE KEY BLOCK-----")
}

/// Whether a key such as `X-Api-Key` or `registryPassword` has a secret value.
pub fn is_secret(key: &str) -> bool {
    let word = key.rsplit(|c: char| !c.is_ascii_alphanumeric() && !"-_".contains(c)).next().unwrap_or_default();
    let word = word.to_ascii_lowercase();
    let joined = word.replace(['-', '_'], "");
    SECRET.contains(&word.as_str()) || SECRET_ENDS.iter().any(|end| joined.ends_with(end))
}

/// The value of this key, or `***`.
pub fn value(key: &str, value: &str) -> String {
    if is_secret(key) { "***".to_owned() } else { line(value) }
}

/// A line of TOML, YAML, JSON or `KEY=VALUE`, up to its first secret value. Each format ends values differently, so the rest of
/// the line is hidden, too.
pub fn line(line: &str) -> String {
    let mut line = without_logins(line);
    if let Some(at) = secret_start(&line) {
        line.replace_range(at.., "***");
    }
    let secret = line.match_indices(['=', ':']).find(|(at, _)| {
        is_secret(line[..*at].trim_end().trim_end_matches(['"', '\''])) && !line[at + 1..].trim().is_empty()
    });
    match secret {
        Some((at, _)) => format!("{}***", &line[..line.len() - line[at + 1..].trim_start().len()]),
        None => line,
    }
}

/// Where a private key starts, or the value in `--password VALUE`.
fn secret_start(line: &str) -> Option<usize> {
    let pem = has_private_key(line).then(|| line.find("-----").unwrap_or_default());
    let of_flag = line.match_indices(" --").find_map(|(at, _)| {
        let (flag, value) = line[at + 1..].split_once(' ')?;
        let value = value.trim_start();
        let is_value = !value.is_empty() && !value.starts_with(['-', '\\']);
        (is_value && !flag.contains('=') && is_secret(flag)).then(|| line.len() - value.len())
    });
    [pem, line.find("AGE-SECRET-KEY-1"), of_flag].into_iter().flatten().min()
}

/// Masks the lines of one text in their order, because a private key has several.
#[derive(Default)]
pub struct Lines {
    in_key: bool,
}

impl Lines {
    /// The next line, as by [`line()`].
    pub fn mask(&mut self, text: &str) -> String {
        let shown = if self.in_key { "***".to_owned() } else { line(text) };
        if has_private_key(text) {
            self.in_key = text.rfind("-----BEGIN") > text.rfind("-----END");
        }
        shown
    }
}

/// A message without the secrets in the URLs that it quotes.
pub fn urls(message: &str) -> String {
    let hide = |word: &str| if word.contains("://") { line(word) } else { word.to_owned() };
    let quoted = |part: &str| part.split(' ').map(hide).collect::<Vec<_>>().join(" ");
    message.split('`').map(quoted).collect::<Vec<_>>().join("`")
}

/// Hides passwords and tokens in URLs: `https://user:password@host`, `https://token@host`.
fn without_logins(text: &str) -> String {
    let mut shown = String::new();
    let mut rest = text;
    while let Some(at) = rest.find("://") {
        let (before, url) = rest.split_at(at + 3);
        shown.push_str(before);
        let authority = &url[..url.find(|c: char| c.is_whitespace() || "/\"'".contains(c)).unwrap_or(url.len())];
        rest = url;
        if let Some(at) = authority.rfind('@') {
            shown.push_str("***");
            rest = &url[at..];
        }
    }
    shown + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_masked() {
        for (text, shown) in [
            ("password = \"S3C\\\"RET\" # x", "password = ***"),
            ("login = { username = \"me\", password = 'SECRET' }", "login = { username = \"me\", password = ***"),
            ("  \"Authorization\": \"Basic SECRET\",", "  \"Authorization\": ***"),
            ("auth = { username = \"me\", password = 'SECRET', identitytoken = \"SECRET\" }", "auth = ***"),
            // Passwords with both kinds of quotes in TOML, and with an apostrophe in YAML.
            ("password = \"\"\"S\"E'CRET\"\"\"", "password = ***"),
            ("password: 'S''ECRET'", "password: ***"),
            ("Authorization = [\"SECRET\", \"SECRET\"] # x", "Authorization = ***"),
            ("REGISTRY_TOKEN=SEC,RET", "REGISTRY_TOKEN=***"),
            ("export DB_PASS=SECRET", "export DB_PASS=***"),
            ("AWS_SECRET_ACCESS_KEY=SECRET", "AWS_SECRET_ACCESS_KEY=***"),
            ("X-Api-Key = [\"SECRET\"]", "X-Api-Key = ***"),
            ("registryPassword: SECRET", "registryPassword: ***"),
            ("endpoint = [\"https://robot:SECRET@mirror/v2\"]", "endpoint = [\"https://***@mirror/v2\"]"),
            ("deb https://SECRET@packages/deb /", "deb https://***@packages/deb /"),
            ("    client-key-data: SECRET", "    client-key-data: ***"),
            ("agent login --user me --password SECRET", "agent login --user me --password ***"),
            ("echo AGE-SECRET-KEY-1SECRET > key", "echo ***"),
            ("tls: -----BEGIN PRIVATE KEY-----\nSECRET\n-----END PRIVATE KEY-----", "tls: ***"),
            ("https://hook/?token=SECRET", "https://hook/?token=***"),
        ] {
            assert_eq!(line(text), shown);
        }
    }

    #[test]
    fn other_values_stay() {
        for text in [
            "[plugins.\"io.containerd.grpc.v1.cri\".registry.configs.\"r:5000\".auth]",
            "enable-bootstrap-token-auth: true",
            "config_path = \"/etc/containerd/certs.d\"",
            "authorization-mode: Node,RBAC",
            "token:",
            "agent login --password-stdin --token --user me",
        ] {
            assert_eq!(line(text), text);
        }
    }
}
