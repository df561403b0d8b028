//! One connection to a receiver, with HTTP/1.1 or HTTP/2.
//!
//! It is driven by the task whose request it carries, which avoids a switch between tasks.

use std::{
    future::poll_fn,
    pin::{Pin, pin},
    task::{Context, Poll},
    time::Instant,
};

use async_io::Timer;
use campana_client::response::BodyCollector;
use http_body_util::Full;
use hyper::{
    Request, Response,
    body::{Body as _, Bytes, Incoming},
    client::conn::{TrySendError, http1, http2},
};
use smol::Executor;

use super::normalized::{Normalized, Patience};
use crate::{dialer::Stream, wire::Wire};

/// Maximum size of the headers of an HTTP/2 response. An endpoint that sends more gets HTTP/1.1,
/// where headers can be skipped.
const HTTP2_HEADER_BYTES_MAX: u32 = 256 << 10;

/// A connection and its request sender.
pub(super) struct Link {
    sender: Sender,
    connection: Pin<Box<dyn Future<Output = hyper::Result<()>> + Send>>,
    /// Whether the connection has ended, or was left in the middle of a response.
    is_over: bool,
    patience: Patience,
}

/// The executor for hyper's HTTP/2 background tasks.
#[derive(Clone, Copy)]
pub(super) struct Tasks(pub(super) &'static Executor<'static>);

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for Tasks {
    fn execute(&self, work: F) {
        self.0.spawn(work).detach();
    }
}

/// The request sender for each HTTP version.
enum Sender {
    Http1(http1::SendRequest<Full<Bytes>>),
    Http2(http2::SendRequest<Full<Bytes>>),
}

type SendError = TrySendError<Request<Full<Bytes>>>;
type SendResult = Result<Response<Incoming>, SendError>;

impl Link {
    pub(super) async fn http1(stream: Box<dyn Stream>) -> hyper::Result<Self> {
        let patience = Patience::default();
        let (sender, connection) = http1::Builder::new()
            // Capitalize header names as Go does, for receivers that are case-sensitive.
            .title_case_headers(true)
            .handshake(Normalized::new(stream, patience.clone()))
            .await?;
        let sender = Sender::Http1(sender);
        Ok(Self { sender, connection: Box::pin(connection), is_over: false, patience })
    }

    pub(super) async fn http2(stream: Box<dyn Stream>, tasks: Tasks) -> hyper::Result<Self> {
        let (sender, connection) = http2::Builder::new(tasks)
            .max_header_list_size(HTTP2_HEADER_BYTES_MAX)
            .handshake(Wire::new(stream))
            .await?;
        let sender = Sender::Http2(sender);
        let patience = Patience::default();
        Ok(Self { sender, connection: Box::pin(connection), is_over: false, patience })
    }

    pub(super) fn is_http2(&self) -> bool {
        matches!(self.sender, Sender::Http2(_))
    }

    pub(super) fn is_over(&self) -> bool {
        self.is_over
    }

    /// Returns whether a pooled connection can take a request.
    pub(super) async fn is_alive(&mut self) -> bool {
        poll_fn(|cx| {
            self.poll_connection(cx);
            let readiness = match &mut self.sender {
                Sender::Http1(sender) => sender.poll_ready(cx),
                Sender::Http2(sender) => sender.poll_ready(cx),
            };
            Poll::Ready(!self.is_over && matches!(readiness, Poll::Ready(Ok(()))))
        })
        .await
    }

    /// Sends a request whose deadline is `at`. If nothing was written, the error has the request.
    pub(super) async fn send(
        &mut self,
        request: Request<Full<Bytes>>,
        at: Option<Instant>,
    ) -> Result<Response<Incoming>, Box<SendError>> {
        self.patience.begin(at);
        let response: Pin<Box<dyn Future<Output = SendResult> + Send>> = match &mut self.sender {
            Sender::Http1(sender) => Box::pin(sender.try_send_request(request)),
            Sender::Http2(sender) => Box::pin(sender.try_send_request(request)),
        };
        let mut response = pin!(response);
        poll_fn(|cx| {
            self.poll_connection(cx);
            response.as_mut().poll(cx).map_err(Box::new)
        })
        .await
    }

    /// Reads a body for as long as the collector wants it.
    pub(super) async fn read(
        &mut self,
        mut body: Incoming,
        collector: &mut BodyCollector<'_>,
    ) -> hyper::Result<()> {
        let mut overdue = Timer::at(self.patience.overdue_at());
        poll_fn(|cx| {
            while collector.wants_more() {
                self.poll_connection(cx);
                match Pin::new(&mut body).poll_frame(cx)? {
                    Poll::Ready(None) => return Poll::Ready(Ok(())),
                    Poll::Ready(Some(frame)) => {
                        collector.on_data(frame.data_ref().map_or(&[], |data| data));
                    }
                    Poll::Pending if Pin::new(&mut overdue).poll(cx).is_ready() => {
                        collector.on_overdue();
                    }
                    Poll::Pending => return Poll::Pending,
                }
            }
            self.is_over = true;
            Poll::Ready(Ok(()))
        })
        .await
    }

    fn poll_connection(&mut self, cx: &mut Context<'_>) {
        self.is_over = self.is_over || self.connection.as_mut().poll(cx).is_ready();
    }
}
