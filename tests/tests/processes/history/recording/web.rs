//! HTTP requests to the node of a recording.

use campana_config::settings::{ExternalUrl, Settings};
use campana_core::{engine::Input, id::CallId, simulation::forecast::make_forecast};
use campana_snapshot::metrics::{Process, Traffic};
use campana_web::api::{Head, Next, QueryContext, Site};
use serde_json::Value;

use super::Recording;

fn site() -> Site {
    let settings = Settings::default();
    let url = ExternalUrl::resolve(&settings, "localhost", 9093).expect("the default is valid");
    Site::with_settings(&settings, &url, 1)
}

impl Recording {
    /// Returns the body of the response to a GET request with a `Cookie` header.
    pub(in crate::history) fn get(&mut self, target: &str, cookie: &str) -> String {
        let (site, head) = (site(), Head { method: "GET", target, headers: &[("Cookie", cookie)] });
        let Next::Query(query) = site.route(&head, b"", None).action else {
            panic!("{target} is not a query")
        };
        let context = QueryContext {
            traffic: &Traffic::new(1),
            process: Process::default(),
            packets_dropped: 0,
            give_way: || (),
            foresee: make_forecast,
        };
        let query = query.with_history(self.run.world.by_name.clone().into_iter().collect());
        let view = self.run.engine.snapshot().view();
        let response = query.response(&site, &view, self.run.now.wall, &context);
        String::from_utf8(response.body).expect("UTF-8")
    }

    /// Returns the text of a page in UTC, without its markup.
    pub(in crate::history) fn read(&mut self, target: &str) -> String {
        let page = self.get(target, "");
        page.split('<').filter_map(|tag| Some(tag.split_once('>')?.1)).collect()
    }

    pub(in crate::history) fn post_json(&mut self, target: &str, body: &Value) -> &mut Self {
        let headers = [("Content-Type", "application/json"), ("Content-Length", "1")];
        let head = Head { method: "POST", target, headers: &headers };
        match site().route(&head, body.to_string().as_bytes(), None).action {
            Next::Request(actor, request) => {
                self.run.input(Input::Request(CallId(1), actor, request))
            }
            other => panic!("{target}: {other:?}"),
        }
        self
    }
}
