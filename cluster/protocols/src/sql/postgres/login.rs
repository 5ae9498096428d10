//! PostgreSQL startup and authentication (SCRAM, MD5, cleartext).

use super::message::{
    AUTHENTICATION, ERROR, KEY_DATA, MessageStream, READY_FOR_QUERY, malformed, server_error,
};
use crate::connector::Rejection;
use crate::sql::SqlError;
use crate::sql::fields::{Fields, Stream, read_into, send};
use crate::sql::url::Login;
use history::text::visible;
use postgres_protocol::authentication::md5_hash;
use postgres_protocol::authentication::sasl::{ChannelBinding, SCRAM_SHA_256, ScramSha256};

/// Total size limit of the server's messages during startup.
const BYTES_MAX: usize = 64 * 1024;

/// Version 3.0.
const PROTOCOL_VERSION: i32 = 3 << 16;
/// The `SSLRequest` message: its length, and a code in place of the version.
const TLS_REQUEST: [u8; 8] = [0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f];
const PASSWORD: u8 = b'p';

/// Kinds of [`AUTHENTICATION`].
const OK: i32 = 0;
const CLEARTEXT: i32 = 3;
const MD5: i32 = 5;
const SASL: i32 = 10;
const SASL_CONTINUE: i32 = 11;
const SASL_FINAL: i32 = 12;

/// Asks the server to begin a TLS handshake. The stream must be unbuffered, so that no unauthenticated bytes
/// are read ahead.
pub async fn request_tls(stream: &mut impl Stream) -> Result<(), SqlError> {
    send(stream, &TLS_REQUEST).await?;
    let mut response = [0];
    read_into(stream, &mut response).await?;
    match &response {
        b"S" => Ok(()),
        b"N" => Err(SqlError::Connect(Rejection::no_tls().into())),
        [ERROR] => Err(SqlError::Lost(
            "the server reported an error instead of starting TLS".to_owned(),
        )),
        _ => Err(malformed()),
    }
}

/// Logs in as the user that the URL names, and waits until the server accepts statements.
///
/// # Errors
/// If the server rejects the login, or requires an unsupported authentication method.
pub async fn log_in(messages: &mut MessageStream<impl Stream>, login: &Login) -> Result<(), SqlError> {
    messages.write(None, &startup(login)).await?;
    let mut budget = BYTES_MAX;
    loop {
        let message = messages.read(&mut budget).await?;
        match message.kind {
            AUTHENTICATION => authenticate(messages, login, &message.payload, &mut budget).await?,
            ERROR => return Err(SqlError::Server(server_error(&message.payload))),
            KEY_DATA => {}
            READY_FOR_QUERY => return Ok(()),
            _ => return Err(malformed()),
        }
    }
}

/// The startup message: NUL-terminated parameter names and values, followed by a final NUL byte.
fn startup(login: &Login) -> Vec<u8> {
    let parameters = [
        ("client_encoding", Some("UTF8")),
        ("user", Some(&*login.user)),
        ("database", login.database.as_deref()),
        ("options", login.options.as_deref()),
        ("application_name", login.application_name.as_deref()),
    ];
    let mut payload = PROTOCOL_VERSION.to_be_bytes().to_vec();
    for (name, value) in parameters {
        for text in value.iter().flat_map(|value| [name, value]) {
            payload.extend(text.bytes().chain([0]));
        }
    }
    payload.push(0);
    payload
}

/// Responds to an authentication request.
async fn authenticate(
    messages: &mut MessageStream<impl Stream>,
    login: &Login,
    request: &[u8],
    budget: &mut usize,
) -> Result<(), SqlError> {
    let mut fields = Fields(request);
    let method = fields.long().ok_or_else(malformed)?;
    if method == OK {
        return Ok(());
    }
    let password = login.password.as_ref().ok_or_else(|| {
        SqlError::Connect(Rejection::no_login("it asks for a password, but the URL has none").into())
    })?;
    let proof = match method {
        CLEARTEXT => password.as_bytes().to_vec(),
        MD5 => {
            let salt = fields.bytes(4).and_then(|salt| salt.try_into().ok());
            md5_hash(
                login.user.as_bytes(),
                password.as_bytes(),
                salt.ok_or_else(malformed)?,
            )
            .into_bytes()
        }
        SASL => return authenticate_scram(messages, password.as_bytes(), fields, budget).await,
        _ => return Err(unsupported("its method of authentication")),
    };
    messages.write(Some(PASSWORD), &[&proof[..], &[0]].concat()).await
}

/// Performs SCRAM-SHA-256 authentication. `methods` lists the mechanisms that the server offers.
async fn authenticate_scram(
    messages: &mut MessageStream<impl Stream>,
    password: &[u8],
    mut methods: Fields<'_>,
    budget: &mut usize,
) -> Result<(), SqlError> {
    let is_known = |method: &[u8]| method == SCRAM_SHA_256.as_bytes();
    if !std::iter::from_fn(|| methods.null_terminated()).any(is_known) {
        return Err(unsupported("its methods of authentication"));
    }
    let mut proof = ScramSha256::new(password, ChannelBinding::unsupported());
    let first = proof.message();
    let length = i32::try_from(first.len()).map_err(|_| malformed())?;
    let start = [SCRAM_SHA_256.as_bytes(), &[0], &length.to_be_bytes(), first].concat();
    messages.write(Some(PASSWORD), &start).await?;
    let challenge = read_step(messages, SASL_CONTINUE, budget).await?;
    proof.update(&challenge).map_err(refused)?;
    messages.write(Some(PASSWORD), proof.message()).await?;
    let confirmation = read_step(messages, SASL_FINAL, budget).await?;
    proof.finish(&confirmation).map_err(refused)
}

/// Reads the server's next SASL message.
async fn read_step(
    messages: &mut MessageStream<impl Stream>,
    step: i32,
    budget: &mut usize,
) -> Result<Vec<u8>, SqlError> {
    let message = messages.read(budget).await?;
    let mut fields = Fields(&message.payload);
    match message.kind {
        ERROR => Err(SqlError::Server(server_error(&message.payload))),
        AUTHENTICATION if fields.long() == Some(step) => Ok(fields.0.to_vec()),
        _ => Err(malformed()),
    }
}

fn unsupported(what: &str) -> SqlError {
    SqlError::Lost(format!(
        "the server cannot be used, because {what} is not supported; use scram-sha-256, md5, password or trust"
    ))
}

fn refused(error: std::io::Error) -> SqlError {
    SqlError::Lost(visible(&format!("the login failed: {error}"), 200))
}
