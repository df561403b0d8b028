//! The checks of a configuration that need files. The start, a reload, its dry run and
//! `campanactl check-config` all use them, after `load_config`.

use std::fs;

use campana_base::{
    event::{Event, Level},
    text,
};
use campana_client::{
    SecretSource,
    http::{TextSource, TlsConfig},
};
use campana_config::{
    Config, RequiredFiles, ServerTls, TemplateFile, access::TokenError, settings::Settings,
};

use crate::{
    clock::Clock,
    files, gossip,
    log::Log,
    trust,
    web::{self, WebConfig},
};

/// Performs an [`Output::Glob`](campana_core::engine::Output::Glob).
pub fn glob(needs: &RequiredFiles, report: impl Fn(&Event)) -> Result<Vec<TemplateFile>, String> {
    if needs.is_empty() {
        needs.secrets.iter().try_for_each(|path| secret_file(path))?;
    }
    trust::check_and_read_files(needs, report)
}

/// Adds a warning for each secret file that is unusable.
pub fn secret_files(config: &mut Config) {
    for path in config.needs().secrets {
        if let Err(error) = secret_file(&path) {
            config.warn_of_secret_file(&path, &error);
        }
    }
}

/// A file with which a server does not start on this host.
#[derive(Debug)]
pub struct Refusal {
    /// The kind of the file.
    pub subject: Subject,
    /// The server's error.
    pub error: String,
    /// Whether the content is at fault. Otherwise a file is absent or unreadable, which it may not
    /// be on the server's host.
    pub is_certain: bool,
}

/// The kind of file that a [`Refusal`] is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    /// A certificate, a key or another file that a receiver or an exporter needs.
    Client,
    /// A token of the access rules.
    Token,
    /// The file of `--web.config.file` or `--cluster.tls-config`, or one that it names. A reload
    /// does not depend on them.
    Listener,
}

/// Checks each file without which a server does not start.
pub fn refusals(config: &mut Config, settings: &Settings) -> Vec<Refusal> {
    let mut found = Vec::new();
    let mut add = |subject, error: Option<String>, paths: &[&str]| {
        found.extend(error.map(|error| {
            let is_certain = paths.iter().all(|path| files::read(path).is_ok());
            Refusal { subject, error, is_certain }
        }));
    };
    let tokens = config.load_credentials(settings.web_config_file().as_deref(), files::read);
    let RequiredFiles { tls, files: others, .. } = config.needs();
    // A host may have the CA without the key.
    let halves = tls.into_iter().flat_map(|tls| {
        [TlsConfig { cert: None, key: None, ..tls.clone() }, TlsConfig { ca: None, ..tls }]
    });
    for tls in halves {
        let needs = RequiredFiles { tls: vec![tls.clone()], ..RequiredFiles::default() };
        add(
            Subject::Client,
            trust::check_and_read_files(&needs, |_| ()).err(),
            &client_paths(&tls),
        );
    }
    others.iter().for_each(|path| add(Subject::Client, files::read(path).err(), &[path]));
    for TokenError { file, text } in tokens.err().unwrap_or_default() {
        add(Subject::Token, Some(text), &[&file]);
    }
    let log = Log { level: Level::Error, format: *settings.log_format() };
    if let Some(file) = settings.web_config_file() {
        let parsed = files::read(file).and_then(|text| web::parse(file, &text)).ok();
        let mut paths = vec![&**file];
        paths.extend(parsed.iter().flat_map(|web| &web.tls).flat_map(server_paths));
        add(Subject::Listener, WebConfig::open(file, true, Clock::start(), log).err(), &paths);
    }
    let cluster = settings.cluster();
    if let Some(file) = cluster.listen_address.as_ref().and(cluster.tls_config.as_ref()) {
        let parsed = gossip::parse_tls(file).ok();
        let mut paths = vec![&**file];
        paths.extend(parsed.iter().flat_map(|tls| server_paths(&tls.server)));
        paths.extend(parsed.iter().flat_map(|tls| client_paths(&tls.client)));
        add(Subject::Listener, gossip::read_tls(&log, file).err(), &paths);
    }
    found
}

/// Adds to the settings whether `--cluster.tls-config` verifies clients. The error is that of an
/// unusable file.
pub fn with_gossip_tls(settings: Settings) -> Result<Settings, String> {
    let cluster = settings.cluster();
    let file = cluster.listen_address.as_ref().and(cluster.tls_config.as_deref());
    let tls = file.map(gossip::parse_tls).transpose()?;
    Ok(settings.with_verified_gossip(tls.is_some_and(|tls| tls.verifies_clients())))
}

fn client_paths(tls: &TlsConfig) -> Vec<&str> {
    pem_paths([tls.ca.as_ref(), tls.cert.as_ref()], tls.key.as_ref())
}

fn server_paths(tls: &ServerTls) -> Vec<&str> {
    pem_paths([tls.client_ca.as_ref(), Some(&tls.cert)], Some(&tls.key))
}

fn pem_paths<'a>(
    certificates: [Option<&'a TextSource>; 2],
    key: Option<&'a SecretSource>,
) -> Vec<&'a str> {
    let mut paths = Vec::new();
    for certificate in certificates {
        if let Some(TextSource::File(path)) = certificate {
            paths.push(&**path);
        }
    }
    if let Some(SecretSource::File(path)) = key {
        paths.push(path);
    }
    paths
}

/// Reads a secret file for a check. Returns `None` for a pipe, which can be read only once.
pub(crate) fn read_secret(path: &str) -> Option<Result<Vec<u8>, String>> {
    let is_special = fs::metadata(path).is_ok_and(|file| !file.is_file() && !file.is_dir());
    (!is_special).then(|| files::read(path))
}

fn secret_file(path: &str) -> Result<(), String> {
    let Some(content) = read_secret(path) else { return Ok(()) };
    match text::decode(&content?) {
        Ok(text) if text.trim().is_empty() => Err(format!("{path} is empty")),
        Ok(_) => Ok(()),
        Err(_) => Err(format!("{path} is not valid UTF-8")),
    }
}
