//! The section of the On-call page in which a user tests their own phone.

use alloc::{format, string::String, vec::Vec};

use campana_base::json::Json;
use campana_config::access::Permission;
use maud::{Html, html};

use crate::ui::context::Context;

pub(super) fn section(cx: Context<'_>) -> Html {
    let config = &cx.view.config;
    let user = cx.user().filter(|_| cx.may(Permission::Acknowledge));
    let names = user.into_iter().flat_map(|user| config.own_receivers(user));
    let own = Vec::from_iter(names.filter_map(|name| config.receiver(name)));
    let own = Vec::from_iter(own.into_iter().filter(|own| !own.integrations.is_empty()));
    html! { @if !own.is_empty() {
        section.card.flat.only-script #own aria-labelledby="oh" {
            h2.head #oh { "Your channels" }
            ul.shifts { @for receiver in own { li {
                @let name = &receiver.name;
                div { b { bdi { (name) } } }
                button type="button" data-test=(name) data-senders=(as_json_list(name))
                    aria-label=(format!("Test {name}")) { "Test" }
            } } }
        }
    } }
}

fn as_json_list(name: &str) -> String {
    let mut json = Json::default();
    json.list([name], |json, name| json.string(name));
    json.text
}
