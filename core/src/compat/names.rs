//! The released names of renamed items, by module. New code does not use them.

/// Defines the released names of a module, which calls this macro with its path. An alias has to be
/// inside its module, and importing it from here would make a cycle.
macro_rules! released_names {
    (api) => {
        #[doc(hidden)]
        pub use $crate::compat::call::{Action, Call, Handled, Reply, Request};

        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{
            ConnectionState as Place, EvictionQueue as Places, ForecastFn as Foresee,
            ForecastSubject as Ahead, IntegrationTestResult as Drilled, PasswordCheck as Proof,
            QueryContext as Side, ReceiverTest as Drill, ReceiverTestError as NoDrill,
            ResponseStream as Rest, TestNotificationResult as Tried, WhatIfRequest as WhatIfAsk,
        };
    };
    (cli) => {
        #[doc(hidden)]
        pub use $crate::compat::options::{
            Invocation, Options, parse, parse_with_extensions, resolve_external_url,
        };

        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{
            FlagValues as Given, activation_fds as handed_over, unused_config_message as unused,
        };
    };
    (cli::shell) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::possible_values as words_of;
    };
    (config) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{LoadOptions as Rules, RequiredFiles as Needs, lint_warnings as advise};
    };
    (crate) => {
        #[doc(hidden)]
        pub use $crate::compat::{
            call::{Call, Reply},
            drive,
            node::{
                self, Input, Node, Output, Served, Start, Work, WorkResult, gossip_settings,
                load_config,
            },
            options::Options,
        };

        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{decision_log as trail, simulation as foresee};
    };
    (decision_log) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{DecisionKind as What, DecisionLog as Trail, IntegrationId as Who};
    };
    (delivery) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::DeliveryPurpose as Errand;
    };
    (group) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{FlushInProgress as Flight, FlushResult as Landed};
    };
    (health) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{HealthTracker as Healths, IntegrationKey as Slot, StoredHealth as Kept};
    };
    (history) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{
            Episode as Problem, EventKind as What, HistoryFilter as Asked, Lifecycle as Life,
            NotificationFields as Words, NotificationRecord as Told, RecordedHistory as Past,
            ReplayInput as Course, Resolution as End, TimedStep as Timed,
            episode_json as problem_json, identify_file as look, replay_input as course,
        };
    };
    (limits) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{
            ACTIVATED_SOCKETS_MAX as HANDED_SOCKETS_MAX,
            DECISION_LOG_RECORDS_MAX as TRAIL_RECORDS_MAX,
            DIAGRAM_ROUTES_MAX as PICTURE_ROUTES_MAX, DRY_RUN_ITEMS_MAX as REHEARSAL_ITEMS_MAX,
            FALLBACK_AFTER as STAND_IN_AFTER, FALLBACK_INTERVAL as STAND_IN_INTERVAL,
            FORECAST_HORIZON as FORECAST_SPAN, HEAD_GRACE as HEAD_PATIENCE,
            HISTORY_BUFFER_RECORDS as HISTORY_NOTES, HISTORY_FILE_PERIOD as HISTORY_FILE_LASTS,
            INTENT_TIMEOUT as INTENT_PATIENCE, JOURNAL_TIMEOUT as JOURNAL_PATIENCE,
            LEASE_DELAY as CLAIM_DELAY, LEASE_DURATION_MAX as CLAIM_LIFE_MAX,
            LEASE_HOLDERS_MAX as CLAIMANTS_MAX, LEASE_PAUSE as CLAIM_PAUSE,
            LEASES_MAX as CLAIMS_MAX, LINT_PAIRS_MAX as ADVICE_PAIRS_MAX,
            RECEIVER_TEST_TIMEOUT as DRILL_TIME, RECEIVER_TESTS_MAX as DRILLS_MAX,
            RENEWABLE_EXPIRY_MAX as END_SAID_AHEAD, REPLAY_TOLERANCE as SAME_TIME,
            TASK_BATCH_SIZE as CHORE_HELPING, UNCONFIRMED_DEPARTED_MAX as DOUBTS_GONE_MAX,
            WEB_PASSWORDS_CACHED_MAX as WEB_PROOFS_MAX,
            WEB_PASSWORDS_QUEUED_MAX as WEB_PROOFS_OPEN_MAX,
        };
    };
    (metrics) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::ConcurrencyLimitReached as GateFull;
    };
    (nflog) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::notified as belief;
    };
    (nflog::notified) => {
        #[doc(hidden)]
        pub use $crate::compat::notified::*;

        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{
            NotifiedAt as ToldAt, decide_with_unconfirmed as decide_by_belief,
            last_notified_at as last_told, may_show_firing as may_believe,
            set_carried_over as set_kept, set_never_notified as set_told_nothing,
            set_unconfirmed as set_unsure, unconfirmed_alerts as unsure,
            with_unconfirmed as doubted,
        };
    };
    (nflog::wire) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::remove_unknown_fields as remove_others;
    };
    (node) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{PartResult as Parted, ReloadDryRun as Rehearsal, WorkResult as Done};
    };
    (persist) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{AckCondition as Promise, DataFile as Found};
    };
    (simulation) => {
        #[doc(hidden)]
        pub use $crate::compat::simulation::{
            Run, Simulation, World, simulate, simulation_options, successful_result,
        };

        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{
            ForecastNotification as Told, RecordingReceivers as Ears, Simulation as Question,
            replace_integrations as doing, simulate as foresee, simulation_options as undisturbed,
            successful_result as smoothly, with_logging_integrations as printing,
        };
    };
    (simulation::forecast) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::make_forecast as look;
    };
    (simulation::reload) => {
        #[doc(hidden)]
        pub use $crate::compat::simulation::dry_run_report;

        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::dry_run_report as answer;
    };
    (simulation::past) => {
        #[doc(hidden)]
        pub use $crate::compat::simulation::{read_config, replay};
    };
    (simulation::unsendable) => {
        #[doc(hidden)]
        pub use $crate::compat::simulation::refuse;
    };
    (simulation::what_if) => {
        #[doc(hidden)]
        pub use $crate::compat::simulation::begin;
    };
    (ui) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::RenderInputs as Beside;
    };
    (view) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{
            AlertSummaries as Glance, AlertSummary as Glimpse, explanation as why,
            forecast as ahead,
        };
    };
    (view::compared) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::WhatIfJob as Question;
    };
    (view::explanation) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::{Explanation as Why, last_notified_state as said};
    };
    (view::forecast) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::ForecastNotification as Told;
    };
    (wire::mesh) => {
        #[deprecated(note = "renamed")]
        #[doc(hidden)]
        pub use self::from_hex as from_digits;
    };
}
