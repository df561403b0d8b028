//! Serializes the requests of deliveries that change the same account's state.

use alloc::{boxed::Box, sync::Arc};

use campana_base::{id::DeliveryId, time::Instant};
use campana_client::{
    SessionInput,
    http::Auth,
    secret_cache::{Exclusive, SecretCache},
};
use campana_integrations::Kind;

use super::Accounts;
use crate::delivery::{
    Deliveries,
    effect::{Ids, StepDone},
    state::State,
};

impl Deliveries {
    /// Returns the shared state of the accounts, for restoring and saving their refresh tokens.
    pub const fn accounts_mut(&mut self) -> &mut Accounts {
        &mut self.accounts
    }

    /// Returns the memory for an attempt: its integration's own, and that of the accounts.
    pub(in crate::delivery) fn memory_for(&self, id: DeliveryId) -> Arc<SecretCache> {
        let plan = &self.table[&id].plan;
        let memory = self.memories.recall(plan);
        let integration = &plan.integration;
        if matches!(integration.kind, Kind::Email(_))
            || matches!(integration.http.auth, Auth::OAuth2(_))
        {
            return Arc::new(memory.with_shared(&self.accounts.memory));
        }
        memory
    }

    /// Returns the step if it can be carried out now. Otherwise the delivery waits for another
    /// one's request, or repeats the step because the account's state has changed.
    pub(in crate::delivery) fn serialize(
        &mut self,
        now: Instant,
        ids: &mut Ids,
        id: DeliveryId,
        mut done: StepDone,
    ) -> Option<StepDone> {
        let exclusive = done.attempt.exclusive().cloned();
        if exclusive.as_ref().is_some_and(|it| self.accounts.holders.get(&it.account) == Some(&id))
        {
            return Some(done);
        }
        self.accounts.release(id);
        let delivery = self.table.get_mut(&id)?;
        let deadline = delivery.plan.deadline;
        let Some(Exclusive { account, token_account, wait_max }) =
            exclusive.filter(|_| now < deadline)
        else {
            return Some(done);
        };
        let is_current = |it| done.attempt.memory().agrees_with(&self.accounts.memory, it);
        if !token_account.iter().chain([&account]).all(is_current) {
            let wall = delivery.plan.basis.wall + now.since(delivery.decided);
            done.attempt.resume(wall, &self.accounts.memory);
            self.step(ids, id, done.attempt, SessionInput::Start);
            return None;
        }
        if *self.accounts.holders.entry(account.clone()).or_insert(id) == id {
            return Some(done);
        }
        let earlier = delivery.account_wait.take().filter(|(known, _)| *known == account);
        let until = earlier.map_or(now + wait_max, |(_, until)| until);
        delivery.account_wait = Some((account.clone(), until));
        if now >= until {
            return Some(done);
        }
        delivery.state = State::Parked(Box::new(done));
        self.timers.set(id, until.min(deadline));
        self.accounts.waiting.entry(account).or_default().insert(id);
        None
    }

    /// Continues the deliveries whose wait for an account may be over.
    pub(in crate::delivery) fn unpark(&mut self, now: Instant, ids: &mut Ids) {
        while !self.accounts.woken.is_empty() {
            for id in core::mem::take(&mut self.accounts.woken) {
                let Some(delivery) = self.table.get_mut(&id) else { continue };
                match core::mem::replace(&mut delivery.state, State::Working) {
                    State::Parked(done) => {
                        self.timers.set(id, delivery.plan.deadline);
                        self.carry_out(now, ids, id, *done);
                    }
                    state => delivery.state = state,
                }
            }
        }
    }
}
