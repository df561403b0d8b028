//! Finds the optional parts of a message that may have caused its rejection. The attempt sends the
//! message once more without them.

use alloc::{string::String, vec::Vec};

use campana_client::HttpResponse;

/// An integration, an optional part, and the lower-case text by which an error blames that part.
/// Any error blames mentions, because the chat services do not document their errors for them.
const PARTS: &[(&str, &str, &str)] = &[
    ("dingtalk", "mentions", ""),
    ("discord", "avatar_url", "avatar_url"),
    ("discord", "username", "username"),
    ("feishu", "mentions", ""),
    ("matrix", "mentions", ""),
    ("ntfy", "acknowledge_url", "action"),
    ("ntfy", "click_url", "click"),
    ("ntfy", "tags", "tags"),
    ("pagerduty", "client_url", "client_url"),
    ("pagerduty", "images.src", "image"),
    ("pagerduty", "links", "link"),
    ("pushover", "sound", "sound"),
    ("pushover", "url", "url"),
    ("telegram", "message_thread_id", "thread not found"),
    ("telegram", "message_thread_id", "topic_closed"),
];

/// Returns the parts to omit after a response that rejects a message.
pub(super) fn blamed_parts(integration: &str, response: &HttpResponse) -> Vec<&'static str> {
    // These services report errors in JSON. A proxy's page may quote the whole request.
    if serde_json::from_slice::<serde_json::Value>(&response.body).is_err() {
        return Vec::new();
    }
    let body = String::from_utf8_lossy(&response.body).to_lowercase();
    let is_about_content = matches!(response.status, 200 | 400 | 422) || body.contains("mention");
    let own = PARTS.iter().filter(|it| is_about_content && it.0 == integration);
    own.filter(|it| body.contains(it.2)).map(|it| it.1).collect()
}
