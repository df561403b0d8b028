//! The command `heartbeat clear`.

use serde::Deserialize;

use crate::{
    address::segment,
    server::connect,
    session::{Failure, OutputFormat, Session, print},
};

/// The response to clearing failures.
#[derive(Deserialize)]
struct Cleared {
    cleared: usize,
}

/// Clears the failures of a heartbeat, or of one of its senders.
pub(crate) fn clear(session: &Session) -> Result<(), Failure> {
    let [name, labels @ ..] = session.values() else {
        return Err("no heartbeat specified; write `heartbeat clear NAME [LABEL=VALUE...]`".into());
    };
    let pairs = labels.iter().map(|label| query_pair(label)).collect::<Result<Vec<_>, _>>()?;
    let query = if pairs.is_empty() { String::new() } else { format!("?{}", pairs.join("&")) };
    let path = format!("/heartbeat-failures/{}{query}", segment(name));
    let response = connect(session)?.delete(&path)?;
    let Cleared { cleared } = response.json("DELETE /heartbeat-failures/{name}")?;
    if session.output_format() == OutputFormat::Json {
        return print(&format!("{}\n", response.body.trim_end()));
    }
    print(&match cleared {
        0 if !labels.is_empty() => "No sender with exactly these labels has failed.\n".into(),
        1 => "Cleared 1 failure.\n".into(),
        count => format!("Cleared {count} failures.\n"),
    })
}

/// Encodes `LABEL=VALUE`. The value may have quotes, as an alert prints it.
fn query_pair(label: &str) -> Result<String, Failure> {
    let (name, value) = label.split_once('=').ok_or_else(|| {
        format!("{label:?} is not a label of a sender; write it as in instance=db1")
    })?;
    let value = serde_json::from_str(value).unwrap_or_else(|_| value.to_owned());
    Ok(format!("{}={}", segment(name), segment(&value)))
}
