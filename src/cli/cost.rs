//! `kbootstrap cost`: what each namespace costs, and what could be saved.

use clap::Args;

use super::{
    Format, Output,
    control_planes::{Access, ControlPlanes},
    inventory::Inventory,
    period, reach, servers,
};
use crate::{
    api,
    engine::Failure,
    error::{Error, ExitStatus},
    model::{
        capacity::load::{History, Usage},
        platform::{component::MONITORING, server::Server},
        value::words::first_of,
    },
    plan::capacity::cost::cost,
    platform::servers::metrics,
    ui,
};

/// Show what each namespace costs, and what could be saved
///
/// Splits the `price` of each node among its pods: by their requests, and by what they use now. The use comes from the component
/// `monitoring` or `metrics-server`. With `monitoring`, it also suggests better requests.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap cost --csv > cost.csv")]
pub struct Cost {
    #[command(flatten)]
    inventory: Inventory,

    /// Print the namespaces as CSV
    #[arg(long)]
    csv: bool,

    /// Suggest requests from this last period; a container must have run for half of it
    #[arg(long, value_name = "DURATION", default_value = "7d", value_parser = history)]
    history: u64,
}

fn history(text: &str) -> Result<u64, &'static str> {
    Some(period::seconds(text)?).filter(|seconds| *seconds >= 300).ok_or("it must be at least 5m")
}

impl Cost {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        if self.csv {
            output.refuse_json("--csv")?;
        }
        let access = Access::new(&self.inventory.clone().into(), reach::connector())?;
        if access.spec.nodes.iter().all(|node| node.price.is_none()) {
            return Err(Error::new("split the cost")
                .cause(format!("no node in {} has a price", self.inventory.display()))
                .hint("add what it costs in a month to each [[node]]: `price = 24.50`")
                .exit(ExitStatus::Usage)
                .into());
        }
        let seen = access.look(&[]).await;
        let (client, load) = seen.load().await?;
        let (mut usage, mut history) = (None, None);
        if access.spec.has_component(MONITORING)
            && let Err(why) = self.ask_prometheus(&access, &seen, &mut usage, &mut history).await
        {
            output.warn(&format!("can't ask Prometheus: {why}"));
        }
        if usage.is_none() {
            usage = api::usage(&client).await.inspect_err(|why| output.warn(&why.to_string())).ok().flatten();
        }
        let cost = cost(&access.spec, &load, usage.as_ref(), history.as_ref());
        if !cost.unpriced.is_empty() {
            output.warn(&format!("these nodes have no `price`, and count as free: {}", first_of(&cost.unpriced, 5)));
        }
        match output.format() {
            Format::Json => output.document(&ui::json::cost(&cost))?,
            Format::Human if self.csv => output.result(&ui::cost_csv(&cost))?,
            Format::Human => output.result(&ui::cost(&cost, output.paint()))?,
        }
        Ok(ExitStatus::Done)
    }

    /// The use counts even if the history takes too long.
    async fn ask_prometheus(
        &self,
        access: &Access,
        seen: &ControlPlanes,
        usage: &mut Option<Usage>,
        history: &mut Option<History>,
    ) -> Result<(), String> {
        let replicas = servers::by_api(seen, Server::PROMETHEUS).await?;
        let tunnel = servers::tunnel(access, Server::PROMETHEUS, replicas.first().ok_or("none of its pods is ready")?);
        *usage = Some(metrics::usage(&tunnel).await.map_err(|why| why.to_string())?).filter(|it| !it.is_empty());
        if !self.csv {
            let asked = metrics::history(&tunnel, self.history).await;
            *history =
                Some(asked.map_err(|why| format!("{why}; try a shorter --history"))?).filter(|it| !it.is_empty());
        }
        Ok(())
    }
}
