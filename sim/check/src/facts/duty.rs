//! The steps and shifts by which a receiver is paged, and the receivers that a fallback replaces.

use super::{Bounds, Facts, muted};
use crate::schedule::{Role, Rota, Span, Times};

/// One way in which a count pages a receiver.
#[derive(Clone, Debug)]
pub(crate) struct Duty {
    /// How long after the start of the count.
    pub(crate) after: f64,
    /// The time between two rounds.
    pub(crate) round: Option<f64>,
    /// Whether the count of an older alert of the group can apply.
    pub(crate) is_per_group: bool,
    /// When the member selects this receiver.
    pub(crate) shifts: Bounds,
}

/// Returns the shifts of each person at each level, by member.
pub(super) fn shifts(facts: &Facts<'_>) -> Vec<Vec<[Bounds; 2]>> {
    let (Some(rota), skew) = (&facts.schedule.rota, facts.cluster.skew) else { return Vec::new() };
    let overridden = rota.substitute.map_or_else(
        || vec![Bounds::default(); facts.schedule.members],
        |(member, _, span)| {
            let active = muted::active(&facts.cluster, member, span, &facts.run.substitute);
            // Unlike a silence, an override starts by the clock of its author.
            active
                .into_iter()
                .map(|it| Bounds { may: it.may.widened(2.0 * skew, 0.0), ..it })
                .collect()
        },
    );
    let turns = rota.turns(facts.schedule.end + skew);
    let of = |person: usize, level: usize, active: &Bounds| {
        let [with, without] = [true, false].map(|is_overridden| -> Times {
            let is_own = |it: &&Span| rota.on_duty(it.from, is_overridden)[level] == person;
            turns.iter().filter(is_own).copied().collect()
        });
        let [sure_with, sure_without] = [&with, &without].map(|it| it.widened(-skew, -skew));
        let [with, without] = [with, without].map(|it| it.widened(skew, skew));
        Bounds {
            must: (sure_with.and(&active.must))
                .or(&sure_without.minus(&active.may))
                .or(&sure_with.and(&sure_without)),
            may: with.and(&active.may).or(&without.minus(&active.must)),
        }
    };
    let people =
        |active| Vec::from_iter((0..=Rota::EVERYONE).map(|it| [0, 1].map(|at| of(it, at, active))));
    overridden.iter().map(people).collect()
}

impl Facts<'_> {
    /// Returns the receivers that a fallback receiver replaces, each with its duties that count.
    pub(crate) fn replaced(&self, role: Role, member: usize) -> Vec<(Role, Vec<Duty>)> {
        match (role, role.replaces()) {
            (Role::LevelFallback(level), _) => (0..=Rota::EVERYONE)
                .map(|it| (Role::Person(it), vec![self.on_call(it, level, member)]))
                .collect(),
            (_, replaced) => Vec::from_iter(replaced.map(|it| (it, self.duties(it, member)))),
        }
    }

    /// Returns the duties of a receiver, or of those that it replaces. The receiver of a route has
    /// none.
    pub(crate) fn duties(&self, role: Role, member: usize) -> Vec<Duty> {
        match role {
            Role::Step(step) => {
                let always = Times::from_iter([Span::ALWAYS]);
                let shifts = Bounds { must: always.clone(), may: always };
                vec![Duty {
                    after: self.settings.steps[step],
                    round: None,
                    is_per_group: false,
                    shifts,
                }]
            }
            Role::Person(person) => (0..2).map(|it| self.on_call(person, it, member)).collect(),
            _ => self.replaced(role, member).into_iter().flat_map(|it| it.1).collect(),
        }
    }

    /// Returns when a member selects a receiver for any of its duties.
    pub(crate) fn on_duty(&self, role: Role, member: usize) -> Bounds {
        let all = self.duties(role, member);
        Bounds {
            must: all.iter().map(|it| it.shifts.must.clone()).collect(),
            may: all.into_iter().map(|it| it.shifts.may).collect(),
        }
    }

    fn on_call(&self, person: usize, level: usize, member: usize) -> Duty {
        let rota = self.schedule.rota.as_ref().expect("people are in a rota");
        let round = rota.round(level);
        Duty {
            after: rota.after(level),
            round,
            is_per_group: rota.is_per_group && (round.is_some() || rota.after(level) > 0.0),
            shifts: self.shifts[member][person][level].clone(),
        }
    }
}
