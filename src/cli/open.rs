//! `kbootstrap open`: forwards a local port to the page of Prometheus, Alertmanager or VictoriaLogs.

use std::{
    env,
    io::{self, IsTerminal},
    net::Ipv4Addr,
    process::Stdio,
    sync::Arc,
    time::Duration,
};

use clap::{Args, ValueEnum};
use serde_json::json;
use tokio::{net::TcpListener, task::JoinSet, time::Instant};

use super::{Format, Output, control_planes::Access, inventory::InventoryOption, reach, servers};
use crate::{
    engine::Failure,
    error::{Error, ExitStatus},
    model::platform::server::Server,
    platform::servers::proxy,
};

/// Open metrics, alerts or logs in your browser
///
/// Forwards a port of this machine over SSH, until Ctrl-C. Only programs on this machine can connect to it. It also works while the
/// API is down.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap open alerts")]
pub struct Open {
    #[arg(value_name = "PAGE")]
    page: Page,

    /// Local port, or 0 for any free one; default: 9090 for metrics, 9093 for alerts, 9428 for logs
    #[arg(long, short)]
    port: Option<u16>,

    /// Only print the address
    #[arg(long)]
    no_browser: bool,

    #[command(flatten)]
    inventory: InventoryOption,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Page {
    /// Prometheus: queries, graphs and targets
    Metrics,
    /// Alertmanager: firing alerts and silences
    Alerts,
    /// VictoriaLogs: searches in logs
    Logs,
}

/// After a failure, the pod is looked up again at most this often.
const PAUSE: Duration = Duration::from_secs(5);

impl Open {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let server = match self.page {
            Page::Metrics => Server::PROMETHEUS,
            Page::Alerts => Server::ALERTMANAGER,
            Page::Logs => Server::VICTORIA_LOGS,
        };
        let access = Access::new(&self.inventory.clone().into(), reach::connector())?;
        let port = self.port.unwrap_or(server.port);
        let failed =
            |why| Error::new(format!("listen on port {port}")).cause(why).hint("choose another one with --port");
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await.map_err(failed)?;
        let url = format!("http://localhost:{}{}", listener.local_addr().map_err(failed)?.port(), server.page);
        let mut replica = servers::find(&access, server, output).await?.remove(0);
        let mut tunnel = Arc::new(servers::tunnel(&access, server, &replica));
        tunnel.open().await.map_err(|why| Error::new(format!("reach {}", server.title)).cause(why))?;
        match output.format() {
            Format::Human => output.result(&format!("{url}\n"))?,
            Format::Json => output.document(&json!({"schema": "kbootstrap.open/v1", "url": url}))?,
        }
        output.say(&format!("This is {} on {}. Press Ctrl-C to end.", server.title, replica.node));
        if !self.no_browser {
            browse(&url);
        }
        let (mut streams, mut next_search) = (JoinSet::new(), Instant::now());
        loop {
            tokio::select! {
                accepted = listener.accept() => {
                    let (local, tunnel) = (accepted.map_err(failed)?.0, Arc::clone(&tunnel));
                    streams.spawn(async move { proxy::serve(local, &tunnel).await.map_err(|why| (tunnel.to(), why)) });
                }
                Some(ended) = streams.join_next() => {
                    let Ok(Err((to, why))) = ended else { continue };
                    if to != tunnel.to() || Instant::now() < next_search {
                        continue;
                    }
                    output.warn(&format!("lost {} on {}: {why}", server.title, replica.node));
                    // Not the same one again: the API takes a minute to notice a dead node.
                    let found = servers::find(&access, server, output).await.unwrap_or_default();
                    if let Some(other) = found.into_iter().find(|other| *other != replica) {
                        output.say(&format!("Now on {}. Reload the page.", other.node));
                        (tunnel, replica) = (Arc::new(servers::tunnel(&access, server, &other)), other);
                    }
                    next_search = Instant::now() + PAUSE;
                }
            }
        }
    }
}

/// Without a desktop, `xdg-open` would start a browser in this terminal.
fn browse(url: &str) {
    let is_mac = cfg!(target_os = "macos");
    let has_desktop = is_mac || ["DISPLAY", "WAYLAND_DISPLAY"].iter().any(|name| env::var_os(name).is_some());
    if has_desktop && io::stdout().is_terminal() {
        let mut browser = tokio::process::Command::new(if is_mac { "open" } else { "xdg-open" });
        // In a group of its own, so that Ctrl-C doesn't end it. If it fails, the address is printed anyway.
        let _ =
            browser.arg(url).process_group(0).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
    }
}
