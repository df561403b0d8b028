//! The server: its version, `cluster show` and `config show`.

use campana_client::url::decode;
use campana_config::build::Build;

use crate::{
    client::Client,
    format,
    model::{Peer, Status},
    session::{Failure, Session, print},
};

/// Makes a client, and warns when the server is of another version.
pub(crate) fn connect(session: &Session) -> Result<Client, Failure> {
    let client = Client::new(session)?;
    if session.switch("version-check") {
        // A failure here recurs in the actual request, and is reported there.
        let status =
            client.get("/status").and_then(|response| response.json::<Status>("GET /status"));
        if let Ok(status) = status {
            let ours = Build::this().compatible;
            let theirs = status.version_info.version;
            if minor(ours) != minor(&theirs) {
                session.warn(format_args!(
                    "{} version ({ours}) and alertmanager version ({theirs}) are different.",
                    session.program
                ));
            }
        }
    }
    Ok(client)
}

/// Major and minor version.
fn minor(version: &str) -> (&str, &str) {
    let mut parts = version.split('.');
    (parts.next().unwrap_or_default(), parts.next().unwrap_or_default())
}

/// Fetches the server's status.
pub(crate) fn status(session: &Session) -> Result<Status, Failure> {
    connect(session)?.get("/status")?.json("GET /status")
}

/// Shows the configuration.
pub(crate) fn config(session: &Session) -> Result<(), Failure> {
    print(&format::config(session, &status(session)?))
}

/// Shows the cluster's state.
pub(crate) fn cluster(session: &Session) -> Result<(), Failure> {
    let response = connect(session)?.get("/status")?;
    let status: Status = response.json("GET /status")?;
    let header = response.headers.get("campana-missing-peers").filter(|_| !session.is_amtool());
    let list = header.and_then(|header| header.to_str().ok()).unwrap_or_default();
    let missing = list.split(", ").filter_map(|peer| peer.split_once(";name="));
    let missing =
        missing.map(|(address, name)| Peer { address: address.into(), name: decode(name) });
    print(&format::cluster(session, &status.cluster, &Vec::from_iter(missing)))
}
