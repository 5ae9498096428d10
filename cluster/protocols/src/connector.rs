//! Opens connections to one node, for every protocol: TCP, then TLS, then the login.
//!
//! Operations, subscriptions, probes and membership calls all use the node's [`Connector`]. No byte of a
//! request is sent until it has returned, so after its errors the operation has certainly had no effect.
//!
//! Read next: `tls` for certificate verification, `stream` for the open connection, `http` and `grpc` for requests,
//! `login` for their credentials, `rejection` for errors that a retry does not fix, `authority` for generated
//! certificates. [`crate::resp`] and [`crate::sql`] implement their own logins.

mod authority;
mod grpc;
mod http;
mod login;
mod rejection;
mod stream;
#[cfg(test)]
mod tests;
mod tls;

pub use authority::{Authority, Identity};
pub use grpc::{GRPC, GrpcCall, GrpcChannel, GrpcError, grpc_path};
pub use http::{HttpRequest, HttpResponse};
pub use login::{Credentials, Login, TOKEN, TokenRequest};
pub use rejection::{Rejected, Rejection};
pub use stream::Stream;
pub use tls::{Tls, TlsConfig, Trust};

use prost_reflect::MethodDescriptor;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, PoisonError, RwLock};
use tokio::net::TcpStream;

/// The TLS and login settings of one node. By default, connections have neither.
#[derive(Debug, Default)]
pub struct Connector {
    tls: Option<Tls>,
    login: RwLock<Option<Arc<Login>>>,
    session: login::Session,
    route: Option<Box<dyn Route>>,
    grpc_methods: Vec<MethodDescriptor>,
}

/// The way into a network whose addresses are not real.
pub trait Route: std::fmt::Debug + Send + Sync {
    /// The address to which a socket has to connect instead.
    ///
    /// # Errors
    /// If the address is out of reach.
    fn real_address(&self, address: SocketAddr) -> io::Result<SocketAddr>;
}

/// The encryption that a URL requests. It applies to ports that the connector has no TLS settings for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Encryption {
    #[default]
    None,
    Unverified,
    /// Verified against the system's trust store.
    Verified,
}

impl Connector {
    /// Creates the connector of a node.
    pub fn new(tls: Option<Tls>, login: Option<Login>) -> Connector {
        Connector {
            tls,
            login: RwLock::new(login.map(Arc::new)),
            session: login::Session::default(),
            route: None,
            grpc_methods: Vec::new(),
        }
    }

    /// Lets all connections take a route.
    pub fn with_route(self, route: Option<impl Route + 'static>) -> Connector {
        Connector {
            route: route.map(|route| Box::new(route) as _),
            ..self
        }
    }

    /// Sets the methods that gRPC requests can call.
    pub fn with_grpc_methods(self, methods: &[MethodDescriptor]) -> Connector {
        Connector {
            grpc_methods: methods.to_vec(),
            ..self
        }
    }

    /// Opens a connection without TLS.
    ///
    /// # Errors
    /// If the node cannot be reached.
    pub async fn connect_tcp(&self, host: &str, port: u16) -> io::Result<TcpStream> {
        // The host of a URL has brackets if it is an IPv6 address.
        let mut addresses =
            Vec::from_iter(tokio::net::lookup_host((host.trim_matches(['[', ']']), port)).await?);
        if let (Some(route), Some(address)) = (&self.route, addresses.iter().min_by_key(|it| it.is_ipv6())) {
            addresses = vec![route.real_address(*address)?];
        }
        let tcp = TcpStream::connect(&*addresses).await?;
        tcp.set_nodelay(true)?;
        Ok(tcp)
    }

    /// Whether the connector has neither TLS nor login settings.
    pub fn is_plain(&self) -> bool {
        self.tls.is_none() && self.current_login().is_none()
    }

    /// Replaces the login for later connections and requests, as when the set-up has produced a token.
    pub fn set_login(&self, login: Option<Login>) {
        *self.login.write().unwrap_or_else(PoisonError::into_inner) = login.map(Arc::new);
        self.session.end();
    }

    fn current_login(&self) -> Option<Arc<Login>> {
        self.login.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Opens a connection for a protocol that begins with the TLS handshake, if the port uses TLS.
    ///
    /// # Errors
    /// If the node cannot be reached, or the handshake fails; see [`Rejection::of`].
    pub async fn connect(&self, host: &str, port: u16) -> io::Result<Stream> {
        self.connect_with(host, port, self.tls(port, Encryption::None))
            .await
    }

    async fn connect_with(&self, host: &str, port: u16, tls: Option<Tls>) -> io::Result<Stream> {
        let tcp = self.connect_tcp(host, port).await?;
        match tls {
            Some(tls) => tls.handshake(tcp, host).await,
            None => Ok(Stream::from(tcp)),
        }
    }

    /// The TLS settings of a port, or `None` if it is unencrypted.
    pub(crate) fn tls(&self, port: u16, requested: Encryption) -> Option<Tls> {
        match self.tls.as_ref().filter(|tls| includes(&tls.ports, port)) {
            Some(tls) => Some(tls.clone()),
            None => Tls::requested(requested),
        }
    }

    /// The login for a port, if it needs one.
    pub fn login(&self, port: u16) -> Option<Arc<Login>> {
        self.current_login().filter(|login| includes(&login.ports, port))
    }
}

/// An empty list includes all ports.
fn includes(ports: &[u16], port: u16) -> bool {
    ports.is_empty() || ports.contains(&port)
}
