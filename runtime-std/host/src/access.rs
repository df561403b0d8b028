//! The active access rules, shared by the event loop and the threads that serve requests.

use std::sync::{
    Arc, Mutex, PoisonError, RwLock,
    atomic::{
        AtomicBool,
        Ordering::{Acquire, Release},
    },
};

use campana_core::{
    access::{Actor, Peer, RefusalLimit, Rules},
    api::{Admit, Checked, Denial, Head, Login, PasswordCheck, Response, Site},
    engine::Input,
};

use crate::{clock::Clock, web::WebConfig};

/// Identifies the senders of requests, and admits or refuses the requests.
#[derive(Debug)]
pub struct AccessControl {
    /// Whether there are rules, so that requests take no lock without them.
    has_rules: AtomicBool,
    rules: RwLock<Option<Arc<Rules>>>,
    refusals: Mutex<RefusalLimit>,
    clock: Clock,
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
    pub fn new(rules: Option<Arc<Rules>>, clock: Clock) -> Self {
        let has_rules = AtomicBool::new(rules.is_some());
        Self { has_rules, rules: RwLock::new(rules), refusals: Mutex::default(), clock }
    }

    /// Applies the node's rules to all later requests. It is cheap if they are unchanged.
    pub(crate) fn update(&self, rules: Option<&Arc<Rules>>) {
        if self.rules().as_ref().map(Arc::as_ptr) != rules.map(Arc::as_ptr) {
            *self.rules.write().unwrap_or_else(PoisonError::into_inner) = rules.cloned();
            self.has_rules.store(rules.is_some(), Release);
        }
    }

    /// Returns whether the configuration has access rules.
    pub fn has_rules(&self) -> bool {
        self.has_rules.load(Acquire)
    }

    fn rules(&self) -> Option<Arc<Rules>> {
        if !self.has_rules() {
            return None;
        }
        self.rules.read().unwrap_or_else(PoisonError::into_inner).clone()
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
        let proxied = rules.identify_by_proxy(peer, head.headers);
        // A proxy may forward the password that it has checked itself.
        let credentials = proxied.is_none().then_some(head);
        let actor = match web.map_or(Ok(Login::Anonymous), |web| web.login(credentials))? {
            Login::Anonymous => proxied.unwrap_or_else(|| rules.identify(peer, None)),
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
