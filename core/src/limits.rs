//! Re-exports the limits that have a released path or that other packages need. Each is defined
//! beside the code that enforces it.

pub use campana_base::limits::*;
pub use campana_client::limits::*;
pub use campana_gossip::limits::*;
pub use campana_integrations::limits::*;
pub use campana_labels::limits::*;
pub use campana_template::limits::*;
pub use campana_yaml::limits::*;

pub use crate::compat::limits::*;
pub use crate::{
    api::{
        ALERTS_BODY_MAX, OTHER_BODY_MAX, SILENCES_BODY_MAX,
        decode::{
            alerts::{ALERTS_PER_POST_MAX, LABELS_PER_ALERT_MAX},
            silence::{SILENCE_BODY_MAX, SILENCES_PER_POST_MAX},
        },
        eviction::HEAD_GRACE,
        frame::HEADERS_MAX,
        guard::{WEB_PASSWORDS_CACHED_MAX, WEB_PASSWORDS_QUEUED_MAX},
        health::HEALTH_SERIES_MAX,
        history::HISTORY_EVENTS_MAX,
        json::JSON_DEPTH_MAX,
    },
    cli::{
        activation::ACTIVATED_SOCKETS_MAX,
        parsers::{MAINTENANCE_INTERVAL, PEER_TIMEOUT_MIN, RETENTION_OF_ZERO},
        scan::CLI_ARGUMENTS_MAX,
    },
    config::{
        error::CONFIG_PROBLEMS_MAX,
        lint::LINT_PAIRS_MAX,
        resolve::FALLBACK_AFTER,
        source::CONFIG_BYTES_MAX,
        web::{WEB_RATE_BURST_MAX, WEB_USERS_MAX},
    },
    decision_log::DECISION_LOG_RECORDS_MAX,
    delivery::{
        queue::{INTEGRATION_SENDS_MAX, SENDS_MAX},
        state::FLUSH_TIME_MIN,
    },
    engine::turn::{INPUTS_PER_TURN_MAX, LIGHT_WORK_PER_TURN_MAX},
    engine::{
        flow::FLUSHES_PER_CALL_MAX,
        history::{
            HISTORY_BUFFER_RECORDS, HISTORY_FILE_BYTES, HISTORY_FILE_PERIOD, HISTORY_PAUSE,
            record::HISTORY_STATE_MAX,
        },
        notification_log::UNCONFIRMED_DEPARTED_MAX,
        notifier::{
            FALLBACK_INTERVAL, LEASE_DELAY, LEASE_DURATION_MAX, LEASE_HOLDERS_MAX, LEASE_PAUSE,
            LEASES_MAX, RECEIVER_TEST_TIMEOUT, RECEIVER_TESTS_MAX,
        },
        observers::what_if::{WHAT_IF_BYTES_MAX, WHAT_IF_TIME},
        recorder::{
            EVENT_DRAIN, EVENTS_PER_WRITE_MAX,
            queue::EVENTS_WAITING_MAX,
            webhook::{
                EVENT_BATCH_BYTES, EVENT_BATCH_MAX, EVENT_BATCH_WAIT, EVENT_POST_TIMEOUT,
                EVENT_POST_TRIES, EVENT_POST_WAIT, EVENT_POST_WAIT_MAX, EVENT_WORKERS,
                EVENTS_PER_OUTPUT_MAX,
            },
        },
        replication::{GOSSIP_INLINE_BYTES_MAX, LEAVE_WAIT},
        scheduler::{shutdown::SHUTDOWN_GRACE, task::TASK_BATCH_SIZE},
        state::downtime::{END_GRACE_MAX, RENEWABLE_EXPIRY_MAX},
        storage::{INTENT_TIMEOUT, JOURNAL_RETRY},
        tracing::{SPAN_DRAIN, SPAN_TRIES_MAX, SPAN_WAIT, SPANS_PER_EXPORT_MAX, SPANS_WAITING_MAX},
    },
    health::FAILING_ATTEMPTS,
    history::detail::HISTORY_WAIT,
    nflog::notified::CLOCK_SKEW_MAX,
    persist::{
        block::JOURNAL_SCAN_FACTOR,
        journal::{
            JOURNAL_APPEND_BYTES, JOURNAL_BUFFER_BYTES_KEPT, JOURNAL_PENDING_BYTES_MAX,
            JOURNAL_REPETITIONS, JOURNAL_SYNC_INTERVAL, JOURNAL_TIMEOUT,
        },
        schedule::CHECKPOINT_RETRY,
    },
    silence::MATCHERS_PER_SILENCE_MAX,
    simulation::{
        compare::REPLAY_TOLERANCE,
        forecast::{FORECAST_ALERTS_MAX, FORECAST_STOPS},
        past::REPLAY_STOPS,
        reload::DRY_RUN_ITEMS_MAX,
    },
    ui::{
        alerts::{PAGE_GROUP_ALERTS_MAX, PAGE_GROUPS_MAX, PAGE_LIST_BYTES_MAX},
        complete::COMPLETIONS_MAX,
        formatting::{ANNOTATION_TEXT_MAX, CHIP_LINK_MAX, CHIP_TEXT_MAX},
        history::lanes::HISTORY_LANES_MAX,
        paging::{PAGE_ALERTS_MAX, PREVIEW_ALERTS_MAX},
        silences::PAGE_SILENCES_MAX,
        status::DIAGRAM_ROUTES_MAX,
    },
    view::{
        FILTERS_MAX,
        compared::WHAT_IF_ITEMS_MAX,
        explanation::EXPLAINED_RECORDS_MAX,
        forecast::{FORECAST_HORIZON, FORECAST_ITEMS_MAX},
    },
    wire::mesh::MESH_ITEMS_MAX,
};

released_names!(limits);
