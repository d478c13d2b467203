//! Requests to web servers, and what their failures prove.

use std::error::Error as StdError;

use reqwest::{Client, NoProxy, RequestBuilder, Response, StatusCode};
use ring::digest::{Context, SHA256};

use super::finding::Problem;
use crate::error::Error;
use crate::model::spec::cluster::ClusterSpec;
use crate::model::value::{hex::Hex, timeout::Timeout};
use crate::render::proxy::no_proxy;

pub(crate) const USER_AGENT: &str = concat!("kbootstrap/", env!("CARGO_PKG_VERSION"));
pub(crate) const TRY_LATER: &str = "run the same command later";
/// A whole file may take this many times as long as a server may stay silent.
const TIMEOUTS_PER_FILE: u32 = 60;
/// No file that kbootstrap downloads comes near this size.
const LARGEST_FILE: usize = 1 << 30;

/// The proxy of the nodes.
pub(crate) struct Proxy {
    pub url: String,
    pub no_proxy: String,
}

impl Proxy {
    pub(crate) fn of(spec: &ClusterSpec) -> Option<Self> {
        let proxy = spec.proxy.as_ref()?;
        Some(Self { url: proxy.url.to_string(), no_proxy: no_proxy(spec, proxy) })
    }
}

/// Prepares TLS for all clients. oci-client would panic without a crypto provider, or on a machine without CA certificates.
pub(crate) fn prepare_tls() -> Result<(), Error> {
    // This fails only if the provider is installed already.
    let _ = rustls::crypto::ring::default_provider().install_default();
    Client::builder().build().map(drop).map_err(|why| {
        Error::new("set up HTTPS").cause(why).hint("install the package ca-certificates, or set SSL_CERT_FILE")
    })
}

pub(crate) struct Http {
    client: Client,
    timeout: Timeout,
}

impl Http {
    /// Without a proxy, the one in this machine's environment applies.
    pub(crate) fn new(proxy: Option<&Proxy>, timeout: Timeout) -> Result<Self, Error> {
        prepare_tls()?;
        let mut builder = Client::builder()
            .user_agent(USER_AGENT)
            .read_timeout(timeout.duration())
            .timeout(timeout.duration() * TIMEOUTS_PER_FILE);
        if let Some(proxy) = proxy {
            let all = reqwest::Proxy::all(&proxy.url).map_err(|why| Error::new("use `url` of [proxy]").cause(why))?;
            builder = builder.proxy(all.no_proxy(NoProxy::from_string(&proxy.no_proxy)));
        }
        let client = builder.build().map_err(|why| Error::new("set up HTTPS").cause(why))?;
        Ok(Self { client, timeout })
    }

    /// Checks that the server offers a file, without downloading it.
    pub(crate) async fn exists(&self, url: &str) -> Result<(), Problem> {
        // Not HEAD: servers redirect to URLs that may be signed only for GET.
        let mut response = self.send(self.client.get(url).header("Range", "bytes=0-0")).await?;
        let start = response.chunk().await.map_err(|why| no_answer(why, self.timeout))?;
        if start.is_none_or(|start| is_web_page(&response, &start)) {
            return Err(garbled("the file"));
        }
        Ok(())
    }

    /// The content of a small file.
    pub(crate) async fn get(&self, url: &str, limit: usize) -> Result<Vec<u8>, Problem> {
        let mut content = Vec::new();
        self.download(url, limit, |chunk| content.extend_from_slice(chunk)).await?;
        Ok(content)
    }

    /// Downloads a file without storing it.
    pub(crate) async fn sha256(&self, url: &str) -> Result<Hex<32>, Problem> {
        let mut digest = Context::new(&SHA256);
        self.download(url, LARGEST_FILE, |chunk| digest.update(chunk)).await?;
        Ok(Hex(digest.finish().as_ref().try_into().expect("SHA-256 has 32 bytes")))
    }

    async fn download(&self, url: &str, limit: usize, mut receive: impl FnMut(&[u8])) -> Result<(), Problem> {
        let mut response = self.send(self.client.get(url)).await?;
        let mut size = 0;
        while let Some(chunk) = response.chunk().await.map_err(|why| no_answer(why, self.timeout))? {
            let is_login_page = size == 0 && is_web_page(&response, &chunk);
            size += chunk.len();
            if is_login_page || size > limit {
                return Err(garbled("the file"));
            }
            receive(&chunk);
        }
        Ok(())
    }

    async fn send(&self, request: RequestBuilder) -> Result<Response, Problem> {
        let response = request.send().await.map_err(|why| no_answer(why, self.timeout))?;
        let status = response.status();
        let asks_to_wait = response.headers().contains_key("retry-after");
        match status.as_u16() {
            200 | 206 => Ok(response),
            // pkgs.k8s.io answers 403 for files that don't exist (kubernetes/release#3584).
            403 | 404 | 410 if !asks_to_wait => Err(Problem::failed(
                format!("the server answers {status}"),
                "check the version and the URL. If this is your mirror, add the file to it",
            )),
            code => Err(unexpected_status(code)),
        }
    }
}

/// Some servers call every file HTML, so the start of the content counts too.
fn is_web_page(response: &Response, start: &[u8]) -> bool {
    start.trim_ascii_start().starts_with(b"<")
        && response.headers().get("content-type").is_some_and(|kind| kind.as_bytes().starts_with(b"text/html"))
}

pub(crate) fn unexpected_status(code: u16) -> Problem {
    let status = StatusCode::from_u16(code).map_or_else(|_| code.to_string(), |status| status.to_string());
    let hint = if matches!(code, 401 | 407) { "the server or proxy must work without a login" } else { TRY_LATER };
    Problem::unknown(format!("the server answers {status}"), hint)
}

pub(crate) fn garbled(expected: &str) -> Problem {
    Problem::unknown(
        format!("the answer isn't {expected}"),
        "check whether a proxy or a login page answers instead of the server",
    )
}

pub(crate) fn timed_out(timeout: Timeout) -> Problem {
    Problem::unknown(format!("no answer within {timeout}"), "run the same command later, or pass a longer --timeout")
}

pub(crate) fn no_answer(error: reqwest::Error, timeout: Timeout) -> Problem {
    if error.is_timeout() {
        return timed_out(timeout);
    }
    // After a redirect, the URL may contain a token.
    let error = error.without_url();
    let mut cause: &dyn StdError = &error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    let message = format!("no answer: {cause}");
    if message.contains("certificate") {
        return Problem::unknown(message, "check the server's certificate, and that this machine trusts its CA");
    }
    Problem::unknown(
        message,
        "check this machine's network. If only nodes can reach the inventory's proxy, pass --ignore-proxy",
    )
}
