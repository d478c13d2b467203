//! The firing alerts, if the inventory has the component `monitoring`.

use crate::{
    cli::{
        control_planes::{Access, ControlPlanes},
        servers,
    },
    model::{
        platform::{
            component::MONITORING,
            server::{Alert, Server},
        },
        run::plan::Notice,
    },
    platform::servers::alerts::firing,
    ui::{ClusterState, Status},
};

pub async fn add(shown: &mut Status, access: &Access, seen: &ControlPlanes) {
    if shown.state != ClusterState::Live || !access.spec.has_component(MONITORING) {
        return;
    }
    match read(access, seen).await {
        Ok(alerts) => shown.alerts = Some(alerts),
        Err(why) => shown.warnings.push(Notice {
            node: None,
            text: format!("alerts are unknown: {why}"),
            hint: Some("`kbootstrap open alerts` also works without the API".to_owned()),
        }),
    }
}

async fn read(access: &Access, seen: &ControlPlanes) -> Result<Vec<Alert>, String> {
    let mut why = "no Alertmanager is ready".to_owned();
    for replica in servers::by_api(seen, Server::ALERTMANAGER).await? {
        why = match firing(&servers::tunnel(access, Server::ALERTMANAGER, &replica)).await {
            Ok(Some(alerts)) => return Ok(alerts),
            Ok(None) => "Alertmanager has no heartbeat from Prometheus, which takes a minute after a start".to_owned(),
            Err(why) => {
                access.connector.close(replica.node.as_str());
                format!("can't ask Alertmanager on {}: {why}", replica.node)
            }
        };
    }
    Err(why)
}
