//! campanactl queries and manages a running alert manager, and checks configurations offline with
//! the server's own code. It has the commands, flags, files, output and exit status of
//! Alertmanager's amtool, and uses that name in its messages when invoked as `amtool`.

mod ack;
mod address;
mod alert;
mod args;
mod check;
mod client;
mod complete;
mod configuration;
mod demo;
mod escalate;
mod filters;
mod format;
mod heartbeat;
mod help;
mod history;
mod import;
mod incident;
mod manual;
mod model;
mod page;
mod paged;
mod ping;
mod receiver;
mod reload;
mod render;
mod report;
mod routes;
mod schedule;
mod schema;
mod server;
mod session;
mod silence;
mod source;
mod table;
mod tabs;
mod test;
mod timeline;
mod what_if;
mod whoami;

use std::{env, process::ExitCode};

use campana_base::text::invisible;
use campana_config::{
    cli::{Scanned, scan, shell},
    settings::version,
};
use campana_host::files;

use crate::{
    session::{Failure, Session, print},
    table::PROGRAM,
};

fn main() -> ExitCode {
    let argv: Vec<String> =
        env::args_os().map(|argument| argument.to_string_lossy().into_owned()).collect();
    let path = argv.first().map_or(PROGRAM.name, String::as_str);
    let program = path.rsplit(['/', '\\']).next().unwrap_or(path);
    match run(program, argv.get(1..).unwrap_or_default()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(text) => {
            let text = address::without_passwords(text, &argv);
            session::report(format_args!("{program}: error: {}", invisible::annotate(text)));
            ExitCode::FAILURE
        }
    }
}

fn run(program: &str, words: &[String]) -> Result<(), Failure> {
    if let Some((first, rest)) = words.split_first()
        && first == shell::ASK
    {
        return print(&complete::candidates(rest));
    }
    let mut line = Scanned::default();
    let scanned = scan(&PROGRAM, words, &mut files::read_text, &mut line);
    // Help is shown even if the rest of the command line is invalid.
    if line.help || words.is_empty() {
        return print(&help::help(program, &line));
    }
    scanned?;
    let asks = |flag: &str| {
        line.given.get(flag).is_some_and(|values| values.ends_with(&["true".to_owned()]))
    };
    if line.version {
        return print(&version(program));
    } else if asks("help-long") {
        return print(&help::long(program));
    } else if asks("help-man") {
        return print(&manual::page(program));
    } else if asks("completion-script-bash") {
        return completion("bash", program);
    } else if asks("completion-script-zsh") {
        return completion("zsh", program);
    }
    let session = Session::new(program, line, session::read_defaults()?)?;
    let url = [session.text("alertmanager.url").to_owned()];
    dispatch(&session).map_err(|error| address::without_passwords(error, &url))
}

fn dispatch(session: &Session) -> Result<(), Failure> {
    let words: Vec<&str> = session.line.commands.iter().map(|command| command.name).collect();
    match *words {
        ["test"] => test::test(session),
        ["history", "test"] => incident::test(session),
        ["alert", "query"] => alert::query(session),
        ["alert", "add"] => alert::add(session),
        ["alert", "escalate"] => escalate::escalate(session),
        ["silence", "add"] => silence::add(session),
        ["silence", "expire"] => silence::expire(session),
        ["silence", "import"] => import::import(session),
        ["silence", "query"] => silence::query(session),
        ["silence", "update"] => silence::update(session),
        ["ack", "add"] => ack::add(session),
        ["ack", "expire"] => ack::expire(session),
        ["ack", "query"] => ack::query(session),
        ["page", "add"] => page::add(session),
        ["page", "query"] => page::query(session),
        ["page", "resolve"] => page::resolve(session),
        ["heartbeat", "clear"] => heartbeat::clear(session),
        ["schedule", "show"] => schedule::show(session),
        ["schedule", "override"] => schedule::add_override(session),
        ["schedule", "overrides"] => schedule::overrides(session),
        ["schedule", "end"] => schedule::end(session),
        ["check-config"] => check::check(session),
        ["cluster", "show"] => server::cluster(session),
        ["config", "show"] => server::config(session),
        ["config", "schema"] => schema::schema(session),
        ["config", "routes", "show"] => routes::show(session),
        ["config", "routes", "test"] => routes::test(session),
        ["history", "show"] => history::show(session),
        ["history", "export"] => history::export(session),
        ["bundle"] => history::bundle(session),
        ["report"] => report::report(session),
        ["replay"] => history::replay(session),
        ["what-if"] => what_if::what_if(session),
        ["receiver", "show"] => receiver::show(session),
        ["receiver", "test"] => receiver::test(session),
        ["template", "render"] => render::render(session),
        ["demo"] => demo::demo(session),
        ["reload"] => reload::reload(session),
        ["ping"] => ping::ping(session),
        ["whoami"] => whoami::whoami(session),
        ["timeline"] => timeline::timeline(session),
        ["completion"] => {
            let shell = session.values().first().map(String::as_str).unwrap_or_default();
            completion(shell, &session.program)
        }
        ["manual"] => print(&manual::page(&session.program)),
        ["help"] => {
            let mut line = Scanned::default();
            let read_file = &mut |_: &str| Err("not a command".to_owned());
            line.help = true;
            scan(&PROGRAM, session.values(), read_file, &mut line)?;
            print(&help::help(&session.program, &line))
        }
        _ => Err(match words.last() {
            Some(name) => format!("must select a subcommand of '{name}'"),
            None => "must select a command".to_owned(),
        }),
    }
}

fn completion(shell: &str, program: &str) -> Result<(), Failure> {
    let script = shell::script(shell, program);
    print(&script.ok_or_else(|| format!("no completion for {shell:?}; use bash, zsh or fish"))?)
}
