//! The file of `--web.config.file`: read at the start, and again when it or what it names has
//! changed.

use std::{
    hint,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Instant,
};

use campana_core::{
    api::{Checked, Guard, Head, Proof, Response},
    config::{Origin, ServerTls, Web, web},
    event::Event,
    limits::WEB_LOOK_INTERVAL,
};
use rustls::ServerConfig;

use crate::{
    clock::{self, Clock},
    files,
    log::Log,
    trust,
};

/// The settings in force.
pub struct WebConfig {
    file: String,
    /// Whether HTTP/2 can be offered.
    has_http2: bool,
    clock: Clock,
    log: Log,
    guard: Mutex<Guard>,
    tls: Mutex<Option<Arc<ServerConfig>>>,
    looked: Mutex<Looked>,
    proving: Mutex<()>,
}

/// What was seen when the files were last read.
struct Looked {
    at: Instant,
    web: Arc<Web>,
    /// What was wrong then and was told.
    failed: Option<String>,
}

impl WebConfig {
    /// Reads the file and all that it names.
    pub fn open(file: &str, has_http2: bool, clock: Clock, log: Log) -> Result<Self, String> {
        let web = read(file)?;
        let tls = make(&web, has_http2, log)?;
        web.tls.iter().filter_map(ServerTls::event).for_each(|event| log.write(&event));
        let web = Arc::new(web);
        let key = clock::seed().map_err(|e| format!("/dev/urandom: {e}"))?;
        let looked = Looked { at: Instant::now(), web: web.clone(), failed: None };
        Ok(Self {
            file: file.into(),
            has_http2,
            clock,
            log,
            guard: Mutex::new(Guard::new(web, key)),
            tls: Mutex::new(tls),
            looked: Mutex::new(looked),
            proving: Mutex::default(),
        })
    }

    /// Tells whether the files should be read again, which [`look`](Self::look) does.
    pub fn is_due(&self) -> bool {
        // Whoever holds it is looking.
        self.looked.try_lock().is_ok_and(|looked| looked.at.elapsed() >= WEB_LOOK_INTERVAL)
    }

    /// Reads the files again; may block. A file that cannot be used keeps its previous content,
    /// and does not hold back changes of the others.
    pub fn look(&self) {
        let mut looked = locked(&self.looked);
        if looked.at.elapsed() < WEB_LOOK_INTERVAL {
            return;
        }
        looked.at = Instant::now();
        match self.load(&looked.web) {
            Ok((web, tls)) => {
                let is_renewed =
                    self.tls().map(|it| Arc::as_ptr(&it)) != tls.as_ref().map(Arc::as_ptr);
                *locked(&self.tls) = tls;
                looked.failed = None;
                if web == *looked.web && !is_renewed {
                    return;
                }
                if web.tls != looked.web.tls {
                    web.tls.iter().filter_map(ServerTls::event).for_each(|it| self.log.write(&it));
                }
                looked.web = Arc::new(web);
                locked(&self.guard).replace(looked.web.clone());
                self.log.write(&Event::WebConfigLoaded { file: self.file.clone() });
            }
            Err(err) => {
                if looked.failed.as_ref() != Some(&err) {
                    let file = self.file.clone();
                    self.log.write(&Event::WebConfigFailed { file, err: err.clone() });
                }
                looked.failed = Some(err);
                if let Ok(tls) = make(&looked.web, self.has_http2, self.log) {
                    *locked(&self.tls) = tls;
                }
            }
        }
    }

    fn load(&self, active: &Web) -> Result<(Web, Option<Arc<ServerConfig>>), String> {
        let web = read(&self.file)?;
        if web.tls.is_some() != active.tls.is_some() {
            return Err("TLS cannot be switched on or off without a restart".into());
        }
        let tls = make(&web, self.has_http2, self.log)?;
        Ok((web, tls))
    }

    /// Returns how TLS is spoken; `None` means plain HTTP, for as long as the process lives.
    pub fn tls(&self) -> Option<Arc<ServerConfig>> {
        locked(&self.tls).clone()
    }

    /// Looks at the head of a request.
    pub fn check(&self, head: &Head<'_>) -> Checked {
        locked(&self.guard).check(self.clock.now().instant, head)
    }

    /// Checks a password, one after the other; takes its time. The error is the response to a
    /// request that may not go on.
    pub fn prove(&self, proof: &Proof) -> Result<(), Response> {
        let turn = locked(&self.proving);
        let password = proof.password.expose();
        let verify = |hash: &str| hint::black_box(bcrypt::verify(password, hash).unwrap_or(false));
        let verdicts: Vec<bool> = proof.hashes().map(|hash| verify(hash.expose())).collect();
        drop(turn);
        locked(&self.guard).settle(proof, verdicts.first() == Some(&true))
    }

    /// Puts the configured headers on a response.
    pub fn dress(&self, response: Response) -> Response {
        locked(&self.guard).dress(response)
    }

    /// Returns what the log tells of a listener.
    pub fn listening(web: Option<&Self>, address: String) -> Event {
        match web.and_then(Self::tls) {
            None => Event::TlsDisabled { http2: false, address },
            Some(tls) => Event::TlsEnabled { http2: tls.alpn_protocols.len() > 1, address },
        }
    }
}

fn read(file: &str) -> Result<Web, String> {
    let directory = file.rsplit_once('/').map_or("", |(directory, _)| directory);
    web(&files::read(file)?, &Origin { file, directory }).map_err(|e| e.to_string())
}

fn make(web: &Web, has_http2: bool, log: Log) -> Result<Option<Arc<ServerConfig>>, String> {
    let protocols: &[&[u8]] =
        if has_http2 && web.http2 { &[b"h2", trust::HTTP1] } else { &[trust::HTTP1] };
    web.tls.as_ref().map(|tls| trust::server(tls, protocols, &|event| log.write(event))).transpose()
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nobodys_hash_is_one() {
        let text =
            b"basic_auth_users:\n  a: $2y$05$abcdefghijklmnopqrstuuwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ2";
        let web = Arc::new(web(text, &Origin { file: "f", directory: "" }).expect("it is fine"));
        let mut guard = Guard::new(web, [1; 32]);
        let headers = [("authorization", "Basic ZXZlOng=")];
        let head = Head { method: "GET", target: "/", headers: &headers };
        let checked = guard.check(campana_core::time::Instant::from_nanos(0), &head);
        let Checked::Verify(proof) = checked else { panic!("{checked:?}") };
        for hash in proof.hashes() {
            // Anything else would be an error and come at once.
            assert_eq!(bcrypt::verify("x", hash.expose()).ok(), Some(false));
        }
    }
}
