//! The file of `--web.config.file`: read at startup, and reloaded when it or a file that it
//! references changes.

use std::{
    hint,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering::Acquire},
    },
    time::{Duration, Instant},
};

use campana_base::event::Event;
use campana_config::{Origin, ServerTls, Web, has_settings, web};
use campana_web::api::{Checked, Guard, Head, Login, PasswordCheck, Response};
use rustls::{CommonState, ServerConfig};

use crate::{
    clock::{self, Clock},
    files,
    log::Log,
    trust,
};

/// Minimum interval between reloads of the web configuration and the files that it references. Only
/// a request or a new connection triggers a reload.
const WEB_RELOAD_INTERVAL: Duration = Duration::from_secs(1);

/// The active web configuration.
pub struct WebConfig {
    file: String,
    /// Whether HTTP/2 can be offered.
    has_http2: bool,
    clock: Clock,
    log: Log,
    guard: Mutex<Guard>,
    tls: Mutex<Option<Handshake>>,
    last_check: Mutex<LastCheck>,
    verify_lock: Mutex<()>,
    /// Whether there are access rules, which refuse clients even if this file has no users.
    pub(crate) has_rules: Arc<AtomicBool>,
}

/// The settings of a TLS handshake.
#[derive(Clone, Debug)]
pub struct Handshake {
    /// The settings for rustls.
    pub settings: Arc<ServerConfig>,
    verifies_clients: bool,
}

impl Handshake {
    /// Returns the user that the client's certificate names, after a handshake with these settings.
    /// `None` unless they verify the certificate.
    pub fn user_name(&self, connection: &CommonState) -> Option<String> {
        let chain = connection.peer_certificates().filter(|_| self.verifies_clients)?;
        ServerTls::user_name(chain.first()?)
    }
}

/// The result of the last check of the files.
struct LastCheck {
    at: Instant,
    web: Arc<Web>,
    /// The error of that check, which has already been logged.
    failed: Option<String>,
}

impl WebConfig {
    /// Reads the file and the files that it references.
    pub fn open(file: &str, has_http2: bool, clock: Clock, log: Log) -> Result<Self, String> {
        let web = parse(file, &files::read(file)?)?;
        let tls = make(&web, has_http2, log)?;
        web.tls.iter().filter_map(ServerTls::event).for_each(|event| log.write(&event));
        let web = Arc::new(web);
        let key = clock::seed().map_err(|e| format!("/dev/urandom: {e}"))?;
        let last_check = LastCheck { at: Instant::now(), web: web.clone(), failed: None };
        Ok(Self {
            file: file.into(),
            has_http2,
            clock,
            log,
            guard: Mutex::new(Guard::new(web, key)),
            tls: Mutex::new(tls),
            last_check: Mutex::new(last_check),
            verify_lock: Mutex::default(),
            has_rules: Arc::default(),
        })
    }

    /// Returns whether clients can identify themselves, by a password or a certificate.
    pub(crate) fn authenticates(&self) -> bool {
        authenticates(&locked(&self.last_check).web)
    }

    /// Returns whether the files are due to be reloaded with [`reload`](Self::reload).
    pub fn is_due(&self) -> bool {
        // If the lock is held, another thread is already reloading.
        self.last_check
            .try_lock()
            .is_ok_and(|last_check| last_check.at.elapsed() >= WEB_RELOAD_INTERVAL)
    }

    /// Reads the files again; may block. A file that cannot be used keeps its previous content,
    /// and does not hold back changes of the others.
    pub fn reload(&self) {
        let mut last_check = locked(&self.last_check);
        if last_check.at.elapsed() < WEB_RELOAD_INTERVAL {
            return;
        }
        last_check.at = Instant::now();
        match self.load(&last_check.web) {
            Ok((web, tls)) => {
                let address = |tls: &Handshake| Arc::as_ptr(&tls.settings);
                let is_renewed = self.tls().as_ref().map(address) != tls.as_ref().map(address);
                *locked(&self.tls) = tls;
                last_check.failed = None;
                if web == *last_check.web && !is_renewed {
                    return;
                }
                if web.tls != last_check.web.tls {
                    web.tls.iter().filter_map(ServerTls::event).for_each(|it| self.log.write(&it));
                }
                last_check.web = Arc::new(web);
                locked(&self.guard).replace(last_check.web.clone());
                self.log.write(&Event::WebConfigLoaded { file: self.file.clone() });
            }
            Err(err) => {
                if last_check.failed.as_ref() != Some(&err) {
                    let file = self.file.clone();
                    self.log.write(&Event::WebConfigFailed { file, err: err.clone() });
                }
                last_check.failed = Some(err);
                if let Ok(tls) = make(&last_check.web, self.has_http2, self.log) {
                    *locked(&self.tls) = tls;
                }
            }
        }
    }

    fn load(&self, active: &Web) -> Result<(Web, Option<Handshake>), String> {
        let text = files::read(&self.file)?;
        let web = parse(&self.file, &text)?;
        if web.tls.is_some() != active.tls.is_some() {
            return Err("TLS cannot be switched on or off without a restart".into());
        }
        // A generator that fails, or that is still writing, leaves a valid file behind.
        if web != *active && !has_settings(&text) {
            return Err("the file has no settings; if that is intended, restart the server".into());
        }
        if authenticates(active) && !authenticates(&web) && !self.has_rules.load(Acquire) {
            return Err("authentication cannot be switched off without a restart".into());
        }
        let tls = make(&web, self.has_http2, self.log)?;
        Ok((web, tls))
    }

    /// Returns the TLS settings; `None` means plain HTTP for the lifetime of the process.
    pub fn tls(&self) -> Option<Handshake> {
        locked(&self.tls).clone()
    }

    /// Checks the head of a request for authentication and rate limits.
    pub fn check(&self, head: &Head<'_>) -> Checked {
        locked(&self.guard).check(self.clock.now().instant, head)
    }

    /// Checks the rate limit, and the optional credentials of `head`.
    pub(crate) fn login(&self, head: Option<&Head<'_>>) -> Result<Login, Response> {
        locked(&self.guard).login(self.clock.now().instant, head)
    }

    /// Adds the configured headers to a refusal, and asks for a password if that can help.
    pub(crate) fn add_challenge(&self, response: Response) -> Response {
        locked(&self.guard).challenge(response)
    }

    /// Verifies a password with bcrypt, which is slow; calls are serialized. The error is the
    /// response to a rejected request.
    pub fn verify_password(&self, proof: &PasswordCheck) -> Result<(), Response> {
        let permit = locked(&self.verify_lock);
        let password = proof.password.expose();
        let verify = |hash: &str| hint::black_box(bcrypt::verify(password, hash).unwrap_or(false));
        let verdicts: Vec<bool> = proof.hashes().map(|hash| verify(hash.expose())).collect();
        drop(permit);
        locked(&self.guard).settle(proof, verdicts.first() == Some(&true))
    }

    /// Adds the configured headers to a response.
    pub fn add_headers(&self, response: Response) -> Response {
        locked(&self.guard).dress(response)
    }

    /// Returns the event that logs whether a listener uses TLS.
    pub fn listening(web: Option<&Self>, address: String) -> Event {
        match web.and_then(Self::tls) {
            None => Event::TlsDisabled { http2: false, address },
            Some(tls) => {
                Event::TlsEnabled { http2: tls.settings.alpn_protocols.len() > 1, address }
            }
        }
    }
}

pub(crate) fn parse(file: &str, text: &[u8]) -> Result<Web, String> {
    let directory = file.rsplit_once('/').map_or("", |(directory, _)| directory);
    web(text, &Origin { file, directory }).map_err(|e| e.to_string())
}

fn authenticates(web: &Web) -> bool {
    !web.users.is_empty() || web.tls.as_ref().is_some_and(|it| it.client_auth.is_verified())
}

fn make(web: &Web, has_http2: bool, log: Log) -> Result<Option<Handshake>, String> {
    // HTTP/1.1 comes first. Clients send `"`, `<` and `>` in a query unescaped, and only its
    // request lines can be repaired before the HTTP library rejects them.
    let protocols: &[&[u8]] =
        if has_http2 && web.http2 { &[trust::HTTP1, b"h2"] } else { &[trust::HTTP1] };
    let Some(tls) = &web.tls else { return Ok(None) };
    let settings = trust::server(tls, protocols, &|event| log.write(event))?;
    Ok(Some(Handshake { settings, verifies_clients: tls.client_auth.is_verified() }))
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_dummy_hash_for_unknown_users_is_valid_bcrypt() {
        let text =
            b"basic_auth_users:\n  a: $2y$05$abcdefghijklmnopqrstuuwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ2";
        let web = Arc::new(web(text, &Origin { file: "f", directory: "" }).expect("it is fine"));
        let mut guard = Guard::new(web, [1; 32]);
        let headers = [("authorization", "Basic ZXZlOng=")];
        let head = Head { method: "GET", target: "/", headers: &headers };
        let checked = guard.check(campana_core::time::Instant::from_nanos(0), &head);
        let Checked::Verify(proof) = checked else { panic!("{checked:?}") };
        for hash in proof.hashes() {
            // A malformed hash would fail immediately, and the timing would reveal unknown users.
            assert_eq!(bcrypt::verify("x", hash.expose()).ok(), Some(false));
        }
    }
}
