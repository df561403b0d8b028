//! Gossip setup: TCP and UDP sockets on one port, and TLS with peers.

use std::{
    io::{self, ErrorKind},
    net::{IpAddr, SocketAddr, TcpListener, UdpSocket},
    sync::{Arc, Mutex, PoisonError},
    thread,
    time::Duration,
};

use campana_base::event::Event;
use campana_client::http::TlsVersion;
use campana_config::{GossipTls, Origin, gossip_tls, settings::Settings};
use campana_core::{
    engine::{Input, gossip_start},
    id::ResolveId,
};
use rustls::{ClientConfig, ServerConfig, pki_types::ServerName};
use socket2::{Domain, Protocol, Socket, Type};

use crate::{
    addresses::{is_on_container_bridge, own_addresses},
    files, listen,
    log::Log,
    trust::{self, system::TLS_RELOAD_INTERVAL},
};

/// How long a closed stream waits for the peer to close it too: an immediate reset could discard
/// data that the peer has not read yet.
pub const GOSSIP_LINGER: Duration = Duration::from_secs(1);

/// The requested UDP receive buffer size; the kernel may grant less.
const RECEIVE_BUFFER_BYTES: usize = 2 << 20;

/// Maximum ports tried to find one that is free for both TCP and UDP.
const PORTS_TRIED: usize = 16;

/// The stack size of the thread that reloads TLS files.
const RELOAD_STACK: usize = 256 << 10;

/// The open sockets, on one address.
#[derive(Debug)]
pub struct Sockets {
    /// The TCP listener for streams.
    pub streams: TcpListener,
    /// The UDP socket for packets; `None` with TLS, which carries packets over streams.
    pub packets: Option<UdpSocket>,
    /// The TLS settings for peers.
    pub tls: Option<Tls>,
}

/// The TLS settings of gossip. A background thread follows changes of the certificate, key and CA
/// files, so that no thread that serves sockets waits for a disk.
#[derive(Clone, Debug)]
pub struct Tls {
    current: Arc<Mutex<Configs>>,
    /// The name to expect in peers' certificates; by default their IP address.
    name: Option<ServerName<'static>>,
}

type Configs = (Arc<ServerConfig>, Arc<ClientConfig>);

impl Tls {
    /// Returns the settings for a stream that a peer opened.
    pub fn server(&self) -> Arc<ServerConfig> {
        self.current.lock().unwrap_or_else(PoisonError::into_inner).0.clone()
    }

    /// Returns the settings for a stream to a peer, and the name that its certificate must have.
    pub fn client(&self, to: SocketAddr) -> (Arc<ClientConfig>, ServerName<'static>) {
        let config = self.current.lock().unwrap_or_else(PoisonError::into_inner).1.clone();
        (config, self.name.clone().unwrap_or_else(|| to.ip().into()))
    }
}

/// Opens the sockets if clustering is enabled, and determines the cluster settings.
///
/// # Errors
/// The event to log before the process exits.
pub fn open(
    log: &Log,
    options: &Settings,
) -> Result<Option<(Sockets, campana_gossip::Settings)>, Event> {
    let Some(address) = &options.cluster().listen_address else { return Ok(None) };
    let failed = |address: &str, err| Event::ListenFailed { address: address.into(), err };
    let tls = options.cluster().tls_config.as_ref().map(|file| read_tls(log, file)).transpose();
    let tls = tls.map_err(|err| failed("--cluster.tls-config", err))?;
    let (address, warning) = listen::gossip_address(address);
    let address = &*address;
    warning.iter().for_each(|event| log.write(event));
    let sockets = bind(address, tls).map_err(|e| failed(address, e.to_string()))?;
    let bound = sockets.streams.local_addr().map_err(|e| failed(address, e.to_string()))?;
    let own = own_addresses(options.cluster().allow_insecure_public_advertise_address_discovery);
    let (settings, event) =
        gossip_start(options, canonical(bound), own).map_err(|err| failed(address, err))?;
    event.iter().for_each(|event| log.write(event));
    let is_discovered =
        bound.ip().is_unspecified() && options.cluster().advertise_address.is_none();
    if is_discovered
        && !settings.peers.is_empty()
        && is_on_container_bridge(settings.advertise.ip())
    {
        log.write(&Event::AdvertiseOnBridge { address: settings.advertise.to_string() });
    }
    Ok(Some((sockets, settings)))
}

/// Reads the file of `--cluster.tls-config`.
pub(crate) fn parse_tls(file: &str) -> Result<GossipTls, String> {
    let directory = file.rsplit_once('/').map_or("", |(directory, _)| directory);
    gossip_tls(&files::read(file)?, &Origin { file, directory }).map_err(|e| e.to_string())
}

/// Reads the file of `--cluster.tls-config` and the files that it references.
pub(crate) fn read_tls(log: &Log, file: &str) -> Result<Tls, String> {
    let GossipTls { server, client } = parse_tls(file)?;
    server.event().iter().for_each(|event| log.write(event));
    let name = client.server_name.as_deref().filter(|name| !name.is_empty());
    let name = name.map(trust::server_name);
    if let Some(min) = client.min_version.filter(|min| *min < TlsVersion::Tls12) {
        let setting = format!("tls_client_config.min_version: {}", min.as_str());
        let reason = "campana does not support TLS 1.0 and 1.1".into();
        log.write(&Event::SettingIgnored { setting, reason });
    }
    let log = *log;
    let load = move || -> Result<Configs, String> {
        let report = |event: &Event| log.write(event);
        Ok((trust::server(&server, &[], &report)?, trust::client(&client, &[], &report)?))
    };
    let current = Arc::new(Mutex::new(load()?));
    let shared = Arc::downgrade(&current);
    let follow = move || {
        while let Some(current) = shared.upgrade() {
            thread::sleep(TLS_RELOAD_INTERVAL);
            // An unusable file is logged by `trust`, which returns its previous content.
            if let Ok(configs) = load() {
                *current.lock().unwrap_or_else(PoisonError::into_inner) = configs;
            }
        }
    };
    let builder = thread::Builder::new().name("gossip-tls".into()).stack_size(RELOAD_STACK);
    builder.spawn(follow).map_err(|e| e.to_string())?;
    Ok(Tls { current, name })
}

/// Opens the sockets on `host:port`; port 0 selects a free port.
///
/// # Errors
/// The OS error if a socket cannot be bound.
pub fn bind(address: &str, tls: Option<Tls>) -> io::Result<Sockets> {
    let mut tries = PORTS_TRIED;
    loop {
        tries -= 1;
        let streams = listen::bind(address)?;
        if tls.is_some() {
            return Ok(Sockets { streams, packets: None, tls });
        }
        match bind_packets(streams.local_addr()?) {
            // Another process uses the UDP port with the number that was assigned for TCP.
            Err(e) if e.kind() == ErrorKind::AddrInUse && tries > 0 && address.ends_with(":0") => {}
            packets => return Ok(Sockets { streams, packets: Some(packets?), tls }),
        }
    }
}

fn bind_packets(address: SocketAddr) -> io::Result<UdpSocket> {
    let socket = Socket::new(Domain::for_address(address), Type::DGRAM, Some(Protocol::UDP))?;
    if address.is_ipv6() {
        socket.set_only_v6(!address.ip().is_unspecified())?;
    }
    socket.set_recv_buffer_size(RECEIVE_BUFFER_BYTES).ok();
    socket.bind(&address.into())?;
    Ok(socket.into())
}

/// Converts an IPv4-mapped address, as dual-stack sockets report it, to plain IPv4.
pub fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

/// Returns an address in the form that a socket needs: IPv4-mapped if it is dual-stack (`is_v6`).
pub fn for_socket_family(is_v6: bool, address: SocketAddr) -> SocketAddr {
    match address {
        SocketAddr::V4(v4) if is_v6 => SocketAddr::from((v4.ip().to_ipv6_mapped(), v4.port())),
        address => address,
    }
}

/// Converts the result of a DNS lookup to an input for the node.
pub fn resolved(id: ResolveId, found: io::Result<Vec<SocketAddr>>) -> Input {
    let found = found.map_err(|e| e.to_string());
    let found = found.map(|found| {
        let mut ips: Vec<IpAddr> = found.iter().map(|it| it.ip().to_canonical()).collect();
        ips.dedup();
        ips
    });
    Input::Resolved(id, found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packets_and_streams_share_a_port() {
        let sockets = bind("127.0.0.1:0", None).expect("a free port");
        let bound = sockets.streams.local_addr().expect("bound");
        let packets = sockets.packets.expect("there is no TLS");
        assert_eq!(packets.local_addr().expect("bound"), bound);
        let taken = bind(&bound.to_string(), None).err().map(|e| e.kind());
        assert_eq!(taken, Some(ErrorKind::AddrInUse));
        assert!(bind("127.0.0.1", None).is_err() && bind("127.0.0.1:x", None).is_err());
    }

    #[test]
    fn addresses_fit_the_socket() {
        let address = |text: &str| text.parse::<SocketAddr>().expect("an address");
        let v4 = address("10.0.0.1:9");
        let mapped = address("[::ffff:10.0.0.1]:9");
        assert_eq!((canonical(mapped), canonical(v4)), (v4, v4));
        assert_eq!((for_socket_family(true, v4), for_socket_family(false, v4)), (mapped, v4));
    }
}
