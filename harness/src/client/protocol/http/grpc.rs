//! The gRPC calls of a client. Each call has its own stream, so no response can reach another operation.

use super::{HttpConnection, format};
use crate::client::exchange::Tap;
use crate::client::protocol::deadline::{connected_by, response_by};
use crate::client::{Failure, Outcome};
use protocols::connector::{Connector, Credentials, GrpcError, HttpRequest, HttpResponse};
use tokio::time::Instant;

impl HttpConnection {
    /// Returns the response, or the outcome if there is none.
    pub(super) async fn call(
        &mut self,
        connector: &Connector,
        request: &HttpRequest,
        credentials: &Credentials,
        (connect_deadline, deadline): (Instant, Instant),
        tap: &mut Tap,
    ) -> Result<HttpResponse, Outcome> {
        let call = connector
            .grpc_call(request, credentials)
            .map_err(Outcome::failed)?;
        let address = format::address(request).unwrap_or_default();
        let mut channel = match self.channels.remove(&address) {
            Some(channel) if !channel.is_closed() => channel,
            _ => connected_by(connect_deadline, connector.connect_grpc(request)).await?,
        };
        let response = response_by(deadline, channel.send(call))
            .await?
            .map_err(outcome)?;
        tap.record(|it| it.received = format::grpc_response(&response));
        connector.observe_status(credentials, response.status);
        self.channels.insert(address, channel);
        Ok(response)
    }
}

fn outcome(error: GrpcError) -> Outcome {
    match error {
        GrpcError::Unprocessed(error) => Outcome::failed(error).caused_by(Failure::Disconnected),
        GrpcError::Lost(error) => Outcome::unknown(&error).caused_by(Failure::of_connection(&error)),
        GrpcError::Unreadable(reason) => Outcome::unknown(reason).caused_by(Failure::Unreadable),
    }
}
