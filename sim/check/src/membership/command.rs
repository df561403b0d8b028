//! `campana-sim membership`.

use std::{
    fs,
    io::{self, Write as _},
    path::Path,
    time::Instant,
};

use super::report::{Plan, report};

const USAGE: &str = "usage: campana-sim membership [--nodes N]... [--seeds N] [--jobs N] [--write]";

/// Runs the measurements, and prints the tables or writes them to `docs/development/MEMBERSHIP.md`
/// in the source tree. Progress goes to stderr.
///
/// # Errors
/// The arguments are invalid, a measurement did not finish, or the output cannot be written.
pub(crate) fn command(arguments: &[String]) -> Result<(), String> {
    let mut args = arguments.iter();
    let mut plan = Plan { sizes: Vec::new(), ..Plan::default() };
    let mut writes = false;
    while let Some(arg) = args.next() {
        let mut number = || args.next().and_then(|n| n.parse::<u64>().ok()).ok_or(USAGE);
        match arg.as_str() {
            "--nodes" => plan.sizes.push(number()?.clamp(2, 10_000) as usize),
            "--seeds" => plan.seeds = number()?,
            "--jobs" => plan.is_parallel = number()? > 1,
            "--write" => writes = true,
            _ => return Err(USAGE.into()),
        }
    }
    if plan.sizes.is_empty() {
        plan.sizes = Plan::default().sizes;
    }
    let began = Instant::now();
    let progress = |text: &str| {
        let _ = writeln!(io::stderr(), "{text}");
    };
    let text = report(&plan, progress, || began.elapsed()).map_err(|error| error.to_string())?;
    if writes {
        let path =
            Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/development/MEMBERSHIP.md");
        fs::write(&path, text).map_err(|error| format!("{}: {error}", path.display()))
    } else {
        io::stdout().write_all(text.as_bytes()).map_err(|error| error.to_string())
    }
}
