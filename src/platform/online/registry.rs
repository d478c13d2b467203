//! Asks registries for images, at the place that nodes pull them from.

use std::collections::BTreeSet;

use futures::TryStreamExt;
use oci_client::client::{Certificate, CertificateEncoding, ClientConfig, ClientProtocol};
use oci_client::errors::{OciDistributionError, OciErrorCode};
use oci_client::{Client, Reference, RegistryOperation, manifest, secrets::RegistryAuth};
use serde_json::Value;

use super::finding::{Finding, Kind, Problem};
use super::http::{self, Proxy, TRY_LATER, garbled};
use super::logins::Logins;
use crate::error::{Error, ExitStatus};
use crate::model::spec::mirror::ImagesSpec;
use crate::model::value::{image::is_sha256, timeout::Timeout};

/// The host that runtimes connect to for `docker.io`.
pub(super) const DOCKER_HUB: &str = "registry-1.docker.io";

const MANIFEST_TYPES: [&str; 4] = [
    manifest::OCI_IMAGE_INDEX_MEDIA_TYPE,
    manifest::IMAGE_MANIFEST_LIST_MEDIA_TYPE,
    manifest::OCI_IMAGE_MEDIA_TYPE,
    manifest::IMAGE_MANIFEST_MEDIA_TYPE,
];
const LARGEST_CONFIG: usize = 4 << 20;
const LOGIN_HINT: &str =
    "check the name. For a private image, pass a login with --credentials; for a mirror, set `credentials` in [images]";

pub(crate) struct Registries<'a> {
    client: Client,
    images: &'a ImagesSpec,
    logins: Logins,
    timeout: Timeout,
}

impl<'a> Registries<'a> {
    pub(crate) fn new(
        images: &'a ImagesSpec,
        logins: Logins,
        proxy: Option<&Proxy>,
        timeout: Timeout,
    ) -> Result<Self, Error> {
        http::prepare_tls()?;
        if let (Some(path), None) = (&images.ca, &images.ca_pem) {
            return Err(Error::new(format!("read CA certificates from {}", path.display()))
                .hint("`ca` in [images] must name a file with certificates in PEM format")
                .exit(ExitStatus::Usage));
        }
        let unencrypted = images.mirrors.values().filter(|mirror| !mirror.is_encrypted());
        let certificate = |pem: &String| Certificate { encoding: CertificateEncoding::Pem, data: pem.clone().into() };
        let config = ClientConfig {
            protocol: ClientProtocol::HttpsExcept(unencrypted.map(|mirror| mirror.host().to_owned()).collect()),
            extra_root_certificates: images.ca_pem.iter().map(certificate).collect(),
            user_agent: http::USER_AGENT,
            https_proxy: proxy.map(|proxy| proxy.url.clone()),
            http_proxy: proxy.map(|proxy| proxy.url.clone()),
            no_proxy: proxy.map(|proxy| proxy.no_proxy.clone()),
            ..ClientConfig::default()
        };
        let client = Client::try_from(config).map_err(|why| Error::new("set up the registry client").cause(why))?;
        Ok(Self { client, images, logins, timeout })
    }

    pub(super) async fn check(&self, image: &str, architectures: &BTreeSet<String>) -> Finding {
        let Ok(named) = image.parse::<Reference>() else {
            let problem = Problem::failed("this isn't the name of an image", "write it as REGISTRY/NAME:TAG");
            return Finding::problem(Kind::Image, image, problem);
        };
        let mut result = self.require(&self.locate(&named), architectures).await;
        if let Some(mirror) = self.images.mirror(named.registry()) {
            result = result.map_err(|problem| problem.at(&format!("mirror {mirror}")));
        }
        Finding::of(Kind::Image, image, &result)
    }

    /// Where nodes pull an image from. If it has a digest, they ignore its tag.
    fn locate(&self, image: &Reference) -> Reference {
        let prefix = match (self.images.mirror(image.registry()), image.registry()) {
            (Some(mirror), _) => mirror.prefix(),
            (None, "docker.io") => DOCKER_HUB,
            (None, host) => host,
        };
        let name = format!("{prefix}/{}", image.repository());
        let (host, repository) = name.split_once('/').expect("the name has a slash");
        match image.digest() {
            Some(digest) => Reference::with_digest(host.into(), repository.into(), digest.into()),
            None => Reference::with_tag(host.into(), repository.into(), image.tag().unwrap_or("latest").into()),
        }
    }

    async fn require(&self, image: &Reference, architectures: &BTreeSet<String>) -> Result<(), Problem> {
        let login = self.logins.get(image.registry()).unwrap_or(&RegistryAuth::Anonymous);
        // Later requests would log in too, but hide why that fails.
        let token = self.ask(self.client.auth(image, login, RegistryOperation::Pull)).await?;
        // oci-client panics on a token that doesn't fit into a header.
        if token.is_some_and(|token| token.contains(char::is_control)) {
            return Err(garbled("a token"));
        }
        let (content, _) = self.ask(self.client.pull_manifest_raw(image, login, &MANIFEST_TYPES)).await?;
        let manifest: Value = serde_json::from_slice(&content).map_err(|_| garbled("an image"))?;
        let Some(entries) = manifest["manifests"].as_array() else {
            let config = self.config(image, digest_of(&manifest["config"])?).await?;
            return require_platforms(&[&config], architectures);
        };
        let platforms: Vec<&Value> = entries.iter().map(|entry| &entry["platform"]).collect();
        require_platforms(&platforms, architectures)?;
        // A mirror may have the index without the images that it lists.
        for arch in architectures {
            if let Some(entry) = entries.iter().find(|entry| is_for(&entry["platform"], arch)) {
                let listed = image.clone_with_digest(digest_of(entry)?.to_owned());
                let answer = self.ask(self.client.fetch_manifest_digest(&listed, login)).await;
                answer.map_err(|problem| problem.at(&format!("its image for {arch}")))?;
            }
        }
        Ok(())
    }

    /// The configuration of an image. Without an index, nothing else names its platform.
    async fn config(&self, image: &Reference, digest: &str) -> Result<Value, Problem> {
        let download = async {
            let mut chunks = self.client.pull_blob_stream(image, digest).await?.stream;
            let mut content = Vec::new();
            while content.len() < LARGEST_CONFIG
                && let Some(chunk) = chunks.try_next().await?
            {
                content.extend_from_slice(&chunk);
            }
            Ok(serde_json::from_slice(&content)?)
        };
        self.ask(download).await.map_err(|problem| problem.at("its configuration"))
    }

    async fn ask<T>(&self, request: impl Future<Output = Result<T, OciDistributionError>>) -> Result<T, Problem> {
        match tokio::time::timeout(self.timeout.duration(), request).await {
            Ok(answer) => answer.map_err(|error| explain(error, self.timeout)),
            Err(_) => Err(http::timed_out(self.timeout)),
        }
    }
}

fn digest_of(descriptor: &Value) -> Result<&str, Problem> {
    descriptor["digest"].as_str().filter(|digest| is_sha256(digest)).ok_or_else(|| garbled("an image"))
}

fn is_for(platform: &Value, arch: &str) -> bool {
    platform["os"] == "linux" && platform["architecture"] == arch
}

fn require_platforms(platforms: &[&Value], architectures: &BTreeSet<String>) -> Result<(), Problem> {
    let is_missing = |arch: &&str| !platforms.iter().any(|platform| is_for(platform, arch));
    let missing: Vec<&str> = architectures.iter().map(String::as_str).filter(is_missing).collect();
    if missing.is_empty() {
        return Ok(());
    }
    Err(Problem::failed(
        format!("missing architecture: {}", missing.join(", ")),
        "use an image for all architectures of your nodes. If no node has this one, name theirs with --arch",
    ))
}

/// Never quotes the registry's answer, which may repeat a login.
fn explain(error: OciDistributionError, timeout: Timeout) -> Problem {
    use OciErrorCode::{BlobUnknown, Denied, ManifestUnknown, NameUnknown, NotFound, Toomanyrequests, Unauthorized};

    let missing = Problem::failed("not found", "check its name and tag. If you use a mirror, copy the image to it");
    // Most registries don't tell strangers whether a name exists.
    let denied = Problem::unknown("access denied: it doesn't exist, or needs another login", LOGIN_HINT);
    match error {
        OciDistributionError::RequestError(error) => http::no_answer(error, timeout),
        OciDistributionError::ServerError { code: 404, .. } => missing,
        OciDistributionError::ServerError { code: 403, .. } | OciDistributionError::UnauthorizedError { .. } => denied,
        OciDistributionError::ServerError { code, .. } => http::unexpected_status(code),
        OciDistributionError::AuthenticationFailure(_) => {
            Problem::unknown("the registry gives no token: it denies access, or is overloaded", LOGIN_HINT)
        }
        OciDistributionError::RegistryError { envelope, .. } => {
            match envelope.errors.first().map(|error| &error.code) {
                Some(BlobUnknown | ManifestUnknown | NameUnknown | NotFound) => missing,
                Some(Denied | Unauthorized) => denied,
                Some(Toomanyrequests) => http::unexpected_status(429),
                _ => Problem::unknown("the registry refuses the request", TRY_LATER),
            }
        }
        _ => garbled("an image"),
    }
}
