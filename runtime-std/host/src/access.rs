//! The active access rules, shared by the event loop and the threads that serve requests.

use std::{
    collections::BTreeMap,
    fs,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError, RwLock,
        atomic::{
            AtomicBool,
            Ordering::{Acquire, Release},
        },
    },
    time::{Duration, Instant},
};

use campana_base::{event::Event, text};
use campana_config::access::{Actor, Peer, RefusalLimit, Rules, TokenError};
use campana_core::engine::Input;
use campana_web::api::{Admit, Checked, Denial, Head, Login, PasswordCheck, Response, Site};

use crate::{clock::Clock, files, log::Log, web::WebConfig};

/// Minimum interval between two reads of the token files. Only a request triggers one.
const TOKEN_RELOAD_INTERVAL: Duration = Duration::from_secs(1);

/// How long a token file may be empty, as it is while it is written, before its token is revoked.
const EMPTY_TOKEN_GRACE: Duration = Duration::from_secs(20);

/// Identifies the senders of requests, and admits or refuses the requests.
#[derive(Debug)]
pub struct AccessControl {
    /// Whether there are rules, so that requests take no lock without them.
    pub(crate) has_rules: Arc<AtomicBool>,
    rules: RwLock<Option<ActiveRules>>,
    last_token_check: Mutex<TokenCheck>,
    refusals: Mutex<RefusalLimit>,
    clock: Clock,
    log: Log,
}

#[derive(Debug)]
struct ActiveRules {
    /// The rules of the node's configuration.
    configured: Arc<Rules>,
    /// The same rules with the latest tokens.
    current: Arc<Rules>,
}

impl ActiveRules {
    fn new(configured: Arc<Rules>) -> Self {
        Self { current: configured.clone(), configured }
    }
}

#[derive(Debug)]
struct TokenCheck {
    at: Instant,
    /// The events about the unusable files of that check, which have been logged.
    events: Vec<Event>,
    /// The files that it found empty, each with the first check in a row that did.
    empty_since: BTreeMap<String, Instant>,
}

impl TokenCheck {
    fn new() -> Self {
        Self { at: Instant::now(), events: Vec::new(), empty_since: BTreeMap::new() }
    }

    /// Returns whether a file has stayed empty for too long, given the `last` check. There is no
    /// check without a request, so the time of the file counts too.
    fn has_stayed_empty(&mut self, file: &str, last: &Self) -> bool {
        let is_blank =
            |bytes: Vec<u8>| text::decode(&bytes).is_ok_and(|text| text.trim().is_empty());
        if !files::read(file).is_ok_and(is_blank) {
            return false;
        }
        let since = last.empty_since.get(file).copied().unwrap_or(self.at);
        self.empty_since.insert(file.into(), since);
        let unchanged = fs::metadata(file).and_then(|file| file.modified()).ok();
        let unchanged = unchanged.and_then(|at| at.elapsed().ok()).unwrap_or_default();
        since.elapsed().max(unchanged) >= EMPTY_TOKEN_GRACE
    }
}

/// The result of authenticating a request.
#[derive(Debug)]
pub enum Authentication {
    /// The request may proceed. There is an actor if there are rules.
    Done(Option<Arc<Actor>>),
    /// A password must be checked with [`PendingLogin::verify`].
    Pending(PendingLogin),
}

/// A password that has yet to be checked.
#[derive(Debug)]
pub struct PendingLogin {
    check: PasswordCheck,
    rules: Option<(Arc<Rules>, Peer)>,
}

impl AccessControl {
    /// Takes the rules of the first configuration.
    pub fn new(rules: Option<Arc<Rules>>, clock: Clock, log: Log) -> Self {
        Self {
            has_rules: AtomicBool::new(rules.is_some()).into(),
            rules: RwLock::new(rules.map(ActiveRules::new)),
            last_token_check: Mutex::new(TokenCheck::new()),
            refusals: Mutex::default(),
            clock,
            log,
        }
    }

    /// Applies the node's rules to all later requests. It is cheap if they are unchanged.
    pub(crate) fn update(&self, rules: Option<&Arc<Rules>>) {
        if self.with_rules(|it| Arc::as_ptr(&it.configured)) != rules.map(Arc::as_ptr) {
            *self.rules.write().unwrap_or_else(PoisonError::into_inner) =
                rules.cloned().map(ActiveRules::new);
            self.has_rules.store(rules.is_some(), Release);
        }
    }

    /// Returns whether the configuration has access rules.
    pub fn has_rules(&self) -> bool {
        self.has_rules.load(Acquire)
    }

    /// Returns whether [`reload_tokens`](Self::reload_tokens) should precede the next request.
    pub fn are_tokens_due(&self) -> bool {
        self.with_rules(|it| it.current.token_files().next().is_some()) == Some(true)
            && self.due_token_check().is_some()
    }

    /// Reads the token files again; may block. A file that is deleted or stays empty revokes its
    /// token. Any other unusable file keeps it, because it may be half written.
    pub fn reload_tokens(&self) {
        let (Some(mut check), Some(old)) = (self.due_token_check(), self.rules()) else { return };
        let mut new = Rules::clone(&old);
        let errors = new.read_tokens(files::read);
        if new != *old {
            self.log.write(&Event::TokenRotated {});
        }
        let mut next = TokenCheck::new();
        for TokenError { file, text } in errors {
            let event = if matches!(fs::exists(&file), Ok(false)) {
                new.revoke_token(&file);
                Event::TokenRevoked { file }
            } else if next.has_stayed_empty(&file, &check) {
                new.revoke_token(&file);
                Event::TokenEmptied { file }
            } else {
                Event::TokenReloadFailed { err: text }
            };
            if !check.events.contains(&event) {
                self.log.write(&event);
            }
            next.events.push(event);
        }
        *check = next;
        if new != *old {
            let mut active = self.rules.write().unwrap_or_else(PoisonError::into_inner);
            // A reload may have replaced the rules meanwhile.
            if let Some(active) = active.as_mut().filter(|it| Arc::ptr_eq(&it.current, &old)) {
                active.current = Arc::new(new);
            }
        }
    }

    /// Returns the last check if the next is due, unless another thread is already reading.
    fn due_token_check(&self) -> Option<MutexGuard<'_, TokenCheck>> {
        self.last_token_check.try_lock().ok().filter(|it| it.at.elapsed() >= TOKEN_RELOAD_INTERVAL)
    }

    fn rules(&self) -> Option<Arc<Rules>> {
        self.with_rules(|it| it.current.clone())
    }

    fn with_rules<T>(&self, read: impl FnOnce(&ActiveRules) -> T) -> Option<T> {
        if !self.has_rules() {
            return None;
        }
        self.rules.read().unwrap_or_else(PoisonError::into_inner).as_ref().map(read)
    }

    /// Applies the rate limit, and finds out who sent a request. The error is the response that
    /// rejects it.
    pub fn authenticate(
        &self,
        web: Option<&WebConfig>,
        peer: &Peer,
        head: &Head<'_>,
    ) -> Result<Authentication, Response> {
        let pending = |check, rules| Ok(Authentication::Pending(PendingLogin { check, rules }));
        let Some(rules) = self.rules() else {
            return match web.map_or(Checked::Pass, |web| web.check(head)) {
                Checked::Pass => Ok(Authentication::Done(None)),
                Checked::Refuse(response) => Err(response),
                Checked::Verify(check) => pending(check, None),
            };
        };
        let known = rules
            .identify_by_proxy(peer, head.headers)
            .or_else(|| rules.identify_by_token(peer, head.headers));
        // A proxy may forward the password that it has checked itself.
        let credentials = known.is_none().then_some(head);
        let actor = match web.map_or(Ok(Login::Anonymous), |web| web.login(credentials))? {
            Login::Anonymous => known.unwrap_or_else(|| rules.identify(peer, None)),
            Login::User(name) => rules.identify(peer, Some(&name)),
            Login::Verify(check) => return pending(check, Some((rules, peer.clone()))),
        };
        Ok(Authentication::Done(Some(Arc::new(actor))))
    }

    /// Admits a request under the rules. The error is the response that refuses it; `send` then
    /// gets the input that audits the refusal, unless the rate limit suppresses it.
    pub fn admit(
        &self,
        (site, web): (&Site, Option<&WebConfig>),
        head: &Head<'_>,
        actor: &Actor,
        send: impl FnOnce(Input),
    ) -> Result<Admit, Response> {
        site.admit_as(head, actor).map_err(|denial| {
            let Denial { response, record, .. } = *denial;
            let mut refusals = self.refusals.lock().unwrap_or_else(PoisonError::into_inner);
            let record = refusals.admit(self.clock.now().instant, record);
            drop(refusals);
            if let Some(record) = record {
                send(Input::Audit(Box::new(record)));
            }
            match web {
                Some(web) => web.add_challenge(response),
                None => response,
            }
        })
    }
}

impl PendingLogin {
    /// Checks the password, which is slow. Under access rules a wrong password is the same as none;
    /// otherwise the error is the response that rejects it.
    pub fn verify(self, web: &WebConfig) -> Result<Option<Arc<Actor>>, Response> {
        let verdict = web.verify_password(&self.check);
        let Some((rules, peer)) = self.rules else { return verdict.map(|()| None) };
        let user = verdict.is_ok().then(|| self.check.user());
        Ok(Some(Arc::new(rules.identify(&peer, user))))
    }
}
