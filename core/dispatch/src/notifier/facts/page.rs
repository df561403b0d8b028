//! The decision about one alert at one recipient, as a pure function of its facts.

/// The facts about one alert at one integration.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Page {
    pub(crate) evidence: Evidence,
    pub(crate) record: Record,
    pub(crate) duty: Duty,
    /// Whether the warm-up would hold a notification, because an inhibit rule could mute it.
    pub(crate) is_warming: bool,
}

/// The state of the alert, as far as this member knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Evidence {
    Firing,
    /// It fires, but a peer may know that it has ended.
    Doubtful,
    /// It is restored and past its own end, and its sender may still post it.
    Awaited,
    /// As `Awaited`, after the senders have had their time.
    Stale,
    /// It is restored, was muted at the stop, and its sender may still post it.
    MutedAtStop,
    /// A peer knows of a later change.
    Overruled,
    /// It has resolved while it was pending.
    Missed,
    Resolved,
}

/// The state of the alert at the integration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Record {
    Nothing,
    /// The receiver may or may not consider it firing.
    Unconfirmed,
    /// The receiver has got an earlier firing or round, or got the alert at a former destination.
    Earlier,
    Delivered,
}

/// Whether the recipient is to be paged about the alert.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Duty {
    /// Neither an acknowledgement nor a step applies.
    #[default]
    Open,
    /// A step is overdue.
    Step,
    /// It is acknowledged, which stops repeats but not a first notification.
    Acknowledged,
    /// It is a page by hand that is not repeated.
    Once,
    /// No step is due yet.
    Waiting,
    /// It is a single post that has had all its steps.
    Lingering,
    /// An acknowledgement has ended the page.
    Withdrawn,
    /// The page is somebody else's: the shift is over, or no fallback is needed.
    Elsewhere,
}

/// The part that an alert has in the next notification.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Want {
    /// It is pending, and is sent as firing.
    Fire,
    /// It is pending, and is left out until the warm-up ends.
    FireAfterWarmUp,
    /// It is listed as firing, and causes a repeat when one is due.
    Repeat,
    /// It is listed as firing, and causes the due repeat when the warm-up ends.
    RepeatAfterWarmUp,
    /// It is listed as firing, and causes nothing.
    List,
    /// It is left out, and keeps the group from being reported as resolved.
    Hold,
    /// As `Hold`, but it is listed as firing if the resolution of another alert is to be sent.
    Mention,
    /// As `Hold`, until its sender has had time to post it.
    HoldForPost,
    Resolve,
    Omit,
}

impl Duty {
    /// Returns whether an alert that the recipient lacks is pending.
    pub(crate) const fn pages(self) -> bool {
        matches!(self, Self::Open | Self::Step | Self::Acknowledged | Self::Once)
    }

    /// Returns whether an alert that the recipient has is repeated.
    pub(crate) const fn repeats(self) -> bool {
        matches!(self, Self::Open | Self::Step)
    }
}

impl Page {
    /// Returns what the recipient should get now.
    #[inline]
    pub(crate) const fn want(self) -> Want {
        use self::{Evidence::*, Record::*};
        let Self { evidence, record, duty, is_warming } = self;
        let fire = if is_warming { Want::FireAfterWarmUp } else { Want::Fire };
        let repeat = if is_warming { Want::RepeatAfterWarmUp } else { Want::Repeat };
        match (evidence, record) {
            (Overruled, _) => Want::Omit,
            // A pending alert is delivered as firing even if it has resolved while it waited.
            (Missed, _) => fire,
            // The recipient never got the alert and was not to be paged, so it needs no resolution.
            (Resolved, Nothing) if !duty.pages() => Want::Omit,
            (Resolved, _) => Want::Resolve,
            (MutedAtStop, _) => Want::HoldForPost,
            (Firing, Delivered) if duty.repeats() => repeat,
            // The alert may have ended, or the recipient is not to be reminded of it.
            (_, Delivered) => Want::List,
            (Firing | Doubtful, _) if duty.pages() => fire,
            // From here on, no page is due. The alert matters only if the receiver may consider it
            // firing, since the group must then not be reported as resolved.
            (_, Nothing) | (Stale, Unconfirmed) => Want::Omit,
            (Awaited, Unconfirmed) => Want::HoldForPost,
            (Firing | Doubtful, _) if !matches!(duty, Duty::Waiting) => Want::Mention,
            _ => Want::Hold,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Duty::*, Evidence::*, Record::*, Want::*, *};

    const RECORDS: [Record; 4] = [Nothing, Unconfirmed, Earlier, Delivered];
    const ANY: &[Duty] =
        &[Open, Step, Acknowledged, Once, Waiting, Lingering, Withdrawn, Elsewhere];

    /// The wants for each of [`RECORDS`], outside of the warm-up.
    const TABLE: [(Evidence, &[Duty], [Want; 4]); 14] = [
        (Firing, &[Open, Step], [Fire, Fire, Fire, Repeat]),
        (Firing, &[Acknowledged, Once], [Fire, Fire, Fire, List]),
        (Firing, &[Waiting], [Omit, Hold, Hold, List]),
        (Firing, &[Lingering, Withdrawn, Elsewhere], [Omit, Mention, Mention, List]),
        (Doubtful, &[Open, Step, Acknowledged, Once], [Fire, Fire, Fire, List]),
        (Doubtful, &[Waiting], [Omit, Hold, Hold, List]),
        (Doubtful, &[Lingering, Withdrawn, Elsewhere], [Omit, Mention, Mention, List]),
        (Awaited, ANY, [Omit, HoldForPost, Hold, List]),
        (Stale, ANY, [Omit, Omit, Hold, List]),
        (MutedAtStop, ANY, [HoldForPost; 4]),
        (Overruled, ANY, [Omit; 4]),
        (Missed, ANY, [Fire; 4]),
        (Resolved, &[Open, Step, Acknowledged, Once], [Resolve; 4]),
        (Resolved, &[Waiting, Lingering, Withdrawn, Elsewhere], [Omit, Resolve, Resolve, Resolve]),
    ];

    #[test]
    fn every_page_is_in_the_table() {
        let mut pages = 0;
        for (evidence, duties, wants) in TABLE {
            for (&duty, (record, want)) in
                duties.iter().flat_map(|it| RECORDS.into_iter().zip(wants).map(move |to| (it, to)))
            {
                let page = Page { evidence, record, duty, is_warming: false };
                assert_eq!(page.want(), want, "{page:?}");
                let delayed = match want {
                    Fire => FireAfterWarmUp,
                    Repeat => RepeatAfterWarmUp,
                    other => other,
                };
                assert_eq!(Page { is_warming: true, ..page }.want(), delayed, "{page:?}");
                pages += 1;
            }
        }
        assert_eq!(pages, 8 * ANY.len() * RECORDS.len());
    }
}
