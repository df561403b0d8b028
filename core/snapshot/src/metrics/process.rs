//! Process metrics, which only the runtime can read.

use super::text::Page;

/// Figures of the operating system, read by the runtime at each scrape. `None` is left out.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Process {
    /// When the process started, in seconds since the epoch.
    pub start_time_seconds: Option<f64>,
    /// User and system CPU time.
    pub cpu_seconds_total: Option<f64>,
    /// Memory in use.
    pub resident_memory_bytes: Option<f64>,
    /// Address space in use.
    pub virtual_memory_bytes: Option<f64>,
    /// The limit on the address space.
    pub virtual_memory_max_bytes: Option<f64>,
    /// Bytes received in the process's network namespace, by any process.
    pub network_receive_bytes_total: Option<f64>,
    /// Bytes sent in the process's network namespace, by any process.
    pub network_transmit_bytes_total: Option<f64>,
    /// Open file descriptors.
    pub open_fds: Option<f64>,
    /// The limit on open file descriptors.
    pub max_fds: Option<f64>,
}

/// Ticks per second of the times in `/proc`; a constant on Linux.
const TICKS: f64 = 100.0;

impl Process {
    /// Parses Linux's figures: `stat` is the content of `/proc/self/stat`, `boot` that of
    /// `/proc/stat`, and `page` the page size in bytes. Unparsable values and the file descriptor
    /// figures are left unset.
    pub fn parse(stat: &str, boot: &str, page: f64) -> Self {
        // The name in parentheses may hold anything; the fields after it are numbers.
        let fields = stat.rsplit_once(") ").map_or("", |(_, rest)| rest);
        let field = |number: usize| fields.split(' ').nth(number - 3)?.parse::<f64>().ok();
        let booted = boot.lines().find_map(|line| line.strip_prefix("btime ")?.trim().parse().ok());
        Self {
            start_time_seconds: booted.and_then(|at: f64| Some(at + field(22)? / TICKS)),
            cpu_seconds_total: field(14).and_then(|user| Some((user + field(15)?) / TICKS)),
            resident_memory_bytes: field(24).map(|pages| pages * page),
            virtual_memory_bytes: field(23),
            ..Self::default()
        }
    }

    /// Parses the received and sent bytes from Linux's `/proc/self/net/netstat`.
    pub fn parse_network(netstat: &str) -> [Option<f64>; 2] {
        let mut lines = netstat.lines().filter_map(|line| line.strip_prefix("IpExt: "));
        let names = lines.next().unwrap_or_default();
        let values = lines.next().unwrap_or_default();
        ["InOctets", "OutOctets"].map(|wanted| {
            let index = names.split(' ').position(|name| name == wanted)?;
            values.split(' ').nth(index)?.parse().ok()
        })
    }

    /// Puts the figures on a page.
    pub fn collect(&self, page: &mut Page) {
        for (name, help, value) in [
            (
                "process_cpu_seconds_total",
                "User and system CPU time in seconds.",
                self.cpu_seconds_total,
            ),
            (
                "process_network_receive_bytes_total",
                "Bytes received over the network.",
                self.network_receive_bytes_total,
            ),
            (
                "process_network_transmit_bytes_total",
                "Bytes sent over the network.",
                self.network_transmit_bytes_total,
            ),
        ] {
            if let Some(value) = value {
                page.family(name, super::Kind::Counter, help).number(&[], value);
            }
        }
        for (name, help, value) in [
            (
                "process_start_time_seconds",
                "Unix time at which the process started.",
                self.start_time_seconds,
            ),
            (
                "process_resident_memory_bytes",
                "Resident memory (RSS) in bytes.",
                self.resident_memory_bytes,
            ),
            (
                "process_virtual_memory_bytes",
                "Virtual memory size in bytes.",
                self.virtual_memory_bytes,
            ),
            (
                "process_virtual_memory_max_bytes",
                "Limit on the virtual memory size in bytes.",
                self.virtual_memory_max_bytes,
            ),
            ("process_open_fds", "Number of open file descriptors.", self.open_fds),
            ("process_max_fds", "Limit on the number of open file descriptors.", self.max_fds),
        ] {
            if let Some(value) = value {
                page.gauge(name, help, value);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn proc_files_are_parsed() {
        let stat = "7 (a) b) S 1 2 3 4 5 6 7 8 9 10 150 50 13 14 15 16 17 18 1234 4096 3 21";
        let read = Process::parse(stat, "cpu 1\nbtime 1000\nx 1\n", 4096.0);
        let expected = Process {
            start_time_seconds: Some(1012.34),
            cpu_seconds_total: Some(2.0),
            resident_memory_bytes: Some(12288.0),
            virtual_memory_bytes: Some(4096.0),
            ..Process::default()
        };
        assert_eq!(read, expected);
        assert_eq!(Process::parse("", "", 1.0), Process::default());
        let netstat =
            "TcpExt: A InOctets\nTcpExt: 1 2\nIpExt: X InOctets OutOctets\nIpExt: 3 4 5\n";
        assert_eq!(Process::parse_network(netstat), [Some(4.0), Some(5.0)]);
        assert_eq!(Process::parse_network(""), [None, None]);
    }
}
