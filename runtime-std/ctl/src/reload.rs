//! The command `reload`.

use campana_base::text::export::for_terminal;

use crate::{
    client::Client,
    session::{Failure, Session, print, report},
};

/// Makes the server load its files again, and prints the warnings of its response.
pub(crate) fn reload(session: &Session) -> Result<(), Failure> {
    let response = Client::new(session)?.post("/-/reload", "")?;
    let lines = || response.body.lines().map(for_terminal);
    if response.status == 500 {
        return Err(Vec::from_iter(lines()).join("\n"));
    }
    response.check("POST /-/reload")?;
    lines().for_each(report);
    print("Reloaded.\n")
}
