//! Process statistics, the environment, and the open-file limit.

use std::{collections::BTreeMap, env, fs};

use campana_client::Secret;
use campana_config::settings::ENVIRONMENT;
use campana_snapshot::metrics::Process;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Reads the process metrics for a scrape. Unavailable ones are omitted.
pub fn metrics() -> Process {
    let read = |path| fs::read_to_string(path).unwrap_or_default();
    let page = rustix::param::page_size() as f64;
    let maximum = |resource| Some(getrlimit(resource).current.map_or(f64::INFINITY, |n| n as f64));
    let [received, sent] = Process::parse_network(&read("/proc/self/net/netstat"));
    Process {
        open_fds: files_open().map(|files| files as f64),
        max_fds: maximum(Resource::Nofile),
        // Go reports an unlimited value as the maximum `uint64`.
        virtual_memory_max_bytes: maximum(Resource::As).map(|maximum| maximum.min(u64::MAX as f64)),
        network_receive_bytes_total: received,
        network_transmit_bytes_total: sent,
        ..Process::parse(&read("/proc/self/stat"), &read("/proc/stat"), page)
    }
}

/// Counts the files that this process has open.
pub fn files_open() -> Option<usize> {
    // One of them is the directory itself, being read.
    fs::read_dir("/proc/self/fd").ok().map(|files| files.count().saturating_sub(1))
}

/// Raises the soft limit on open files to the hard limit, and returns the limit in effect.
pub fn raise_file_limit() -> usize {
    let limit = getrlimit(Resource::Nofile);
    let raised = Rlimit { current: limit.maximum, maximum: limit.maximum };
    let now =
        if setrlimit(Resource::Nofile, raised).is_ok() { limit.maximum } else { limit.current };
    now.map_or(usize::MAX, |n| usize::try_from(n).unwrap_or(usize::MAX))
}

/// Returns the environment variables that the core may use. Empty ones count as unset.
pub fn environment() -> BTreeMap<String, Secret> {
    let known = ENVIRONMENT.iter().filter_map(|name| Some((*name, env::var(name).ok()?)));
    let known = known.filter(|(_, value)| !value.is_empty());
    known.map(|(name, value)| (name.to_owned(), Secret::new(value))).collect()
}

/// Returns all environment variables that are valid UTF-8.
pub fn variables() -> BTreeMap<String, Secret> {
    let all = env::vars_os();
    all.filter_map(|(name, it)| Some((name.into_string().ok()?, Secret::new(it.to_str()?))))
        .collect()
}

/// The host's name, for links in notifications.
pub fn hostname() -> String {
    let name = rustix::system::uname().nodename().to_string_lossy().into_owned();
    if name.is_empty() { "localhost".to_owned() } else { name }
}

#[cfg(test)]
mod tests {
    #[test]
    fn process_metrics_are_plausible() {
        let metrics = super::metrics();
        let age = crate::clock::wall().parts().0 as f64
            - metrics.start_time_seconds.expect("Linux reports the start time");
        assert!((-2.0..3600.0).contains(&age), "{age}");
        assert!(metrics.resident_memory_bytes.is_some_and(|n| n > 500_000.0));
        assert!(metrics.open_fds.is_some_and(|n| n >= 3.0));
        assert!(metrics.cpu_seconds_total.is_some_and(|n| n >= 0.0));
    }
}
