//! An HTTP/1 server and client for loopback, with buffered bodies.

use std::convert::Infallible;
use std::error::Error;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::fd::{AsFd as _, OwnedFd};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use http_body_util::{BodyExt as _, Full, LengthLimitError, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::header::{CONNECTION, CONTENT_TYPE, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{HeaderMap, StatusCode, Version};
use hyper_util::client::legacy::{self, Client, connect::HttpConnector};
use hyper_util::rt::{TokioExecutor, TokioIo};
use nix::errno::Errno;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use tokio::net::{TcpSocket, TcpStream};

/// The longest that the proxy waits for a backend or for its node.
pub(crate) const MAX_WAIT: Duration = Duration::from_secs(30);
/// Bodies are buffered so that a request can be retried or hedged.
const MAX_BODY_BYTES: usize = 8 << 20;
/// Headers that apply to a single connection, which a proxy must not forward.
const HOP_BY_HOP: [&str; 8] = [
    "connection",
    "keep-alive",
    "proxy-authorization",
    "proxy-connection",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
];

pub(crate) type HttpRequest = hyper::Request<Full<Bytes>>;
pub(crate) type HttpResponse = hyper::Response<Full<Bytes>>;

/// The sockets of one proxy and its demo backends. Its methods must run inside a Tokio runtime.
#[derive(Clone)]
pub(crate) struct Network {
    client: Client<HttpConnector, Full<Bytes>>,
    exhaustion: Arc<OnceLock<Errno>>,
}

impl Network {
    pub(crate) fn new() -> Self {
        let mut connector = HttpConnector::new();
        connector.set_nodelay(true);
        let client = Client::builder(TokioExecutor::new()).build(connector);
        Self { client, exhaustion: Arc::default() }
    }

    /// The error with which this machine ran out of sockets, if it did. That sheds load by
    /// accident, so the measurements no longer describe the gateway.
    pub(crate) fn exhaustion(&self) -> Option<&'static str> {
        self.exhaustion.get().map(|errno| errno.desc())
    }

    /// Starts a server in the background and returns its address.
    pub(crate) fn serve<F: Future<Output = HttpResponse> + Send + 'static>(
        &self,
        port: u16,
        handler: impl Fn(HttpRequest) -> F + Clone + Send + Sync + 'static,
    ) -> io::Result<SocketAddr> {
        let socket = TcpSocket::new_v4()?;
        socket.set_reuseaddr(true)?;
        socket.bind((Ipv4Addr::LOCALHOST, port).into())?;
        let listener = socket.listen(4_096)?;
        let (address, network) = (listener.local_addr()?, self.clone());
        tokio::spawn(async move {
            loop {
                match listener.accept().await {
                    Ok((stream, _)) => _ = tokio::spawn(serve_connection(stream, handler.clone())),
                    Err(error) => {
                        network.record_exhaustion(&error);
                        tokio::time::sleep(Duration::from_millis(10)).await;
                    }
                }
            }
        });
        Ok(address)
    }

    /// Sends a request to a backend. Returns `None` if the backend did not execute it, which we
    /// only know if it can't be reached or responds with 503.
    pub(crate) async fn forward(
        &self,
        backend: SocketAddr,
        request: HttpRequest,
    ) -> Option<HttpResponse> {
        match tokio::time::timeout(MAX_WAIT, self.send(backend, request)).await {
            Ok(Ok(response)) if response.status() == StatusCode::SERVICE_UNAVAILABLE => None,
            Ok(Ok(response)) => Some(response),
            Ok(Err(error)) if error.downcast_ref().is_some_and(legacy::Error::is_connect) => {
                let causes = std::iter::successors(error.source(), |&cause| cause.source());
                causes
                    .filter_map(<dyn Error>::downcast_ref)
                    .for_each(|it| self.record_exhaustion(it));
                None
            }
            Ok(Err(error)) => Some(text(
                StatusCode::BAD_GATEWAY,
                &format!("bad response from {backend}: {error}"),
            )),
            Err(_) => Some(text(StatusCode::GATEWAY_TIMEOUT, &format!("{backend} timed out"))),
        }
    }

    async fn send(
        &self,
        backend: SocketAddr,
        mut request: HttpRequest,
    ) -> Result<HttpResponse, Box<dyn Error + Send + Sync>> {
        let path = request.uri().path_and_query().map_or("/", |path| path.as_str());
        let uri = hyper::Uri::builder().scheme("http").authority(backend.to_string());
        *request.uri_mut() = uri.path_and_query(path).build()?;
        *request.version_mut() = Version::HTTP_11;
        remove_hop_by_hop(request.headers_mut());
        let (mut head, body) = self.client.request(request).await?.into_parts();
        head.version = Version::HTTP_11;
        remove_hop_by_hop(&mut head.headers);
        Ok(HttpResponse::from_parts(head, buffer(body).await?))
    }

    fn record_exhaustion(&self, error: &io::Error) {
        let errno = error.raw_os_error().map(Errno::from_raw);
        if let Some(errno @ (Errno::EMFILE | Errno::ENFILE | Errno::EADDRNOTAVAIL)) = errno {
            _ = self.exhaustion.set(errno);
        }
    }
}

/// A plain-text response.
pub(crate) fn text(status: StatusCode, message: &str) -> HttpResponse {
    let mut response = HttpResponse::new(format!("{message}\n").into());
    *response.status_mut() = status;
    let content_type = HeaderValue::from_static("text/plain; charset=utf-8");
    response.headers_mut().insert(CONTENT_TYPE, content_type);
    response
}

/// Every queued request holds a connection, so an overloaded proxy needs thousands of them.
///
/// Linux pauses a multithreaded process to grow its file table, so call this before starting any
/// threads. While the returned descriptor is open, child processes start with a large table too.
pub(crate) fn reserve_file_descriptors() -> Option<OwnedFd> {
    let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE).ok()?;
    // macOS may reject the higher limit even if the hard limit allows it.
    for limit in [10_240, 65_536] {
        _ = setrlimit(Resource::RLIMIT_NOFILE, hard.min(limit).max(soft), hard);
    }
    Vec::from_iter((0..8_000).map_while(|_| io::stderr().as_fd().try_clone_to_owned().ok())).pop()
}

async fn serve_connection<F: Future<Output = HttpResponse>>(
    stream: TcpStream,
    handler: impl Fn(HttpRequest) -> F,
) {
    _ = stream.set_nodelay(true);
    let service = service_fn(|request: hyper::Request<Incoming>| async {
        let (head, body) = request.into_parts();
        Ok::<_, Infallible>(match buffer(body).await {
            Ok(body) => handler(HttpRequest::from_parts(head, body)).await,
            Err(error) if error.is::<LengthLimitError>() => {
                text(StatusCode::PAYLOAD_TOO_LARGE, "the request body is larger than 8 MiB")
            }
            Err(error) => text(StatusCode::BAD_REQUEST, &error.to_string()),
        })
    });
    // Errors are routine here, because a client that times out closes its connection.
    _ = http1::Builder::new().serve_connection(TokioIo::new(stream), service).await;
}

async fn buffer(body: Incoming) -> Result<Full<Bytes>, Box<dyn Error + Send + Sync>> {
    Ok(Full::new(Limited::new(body, MAX_BODY_BYTES).collect().await?.to_bytes()))
}

fn remove_hop_by_hop(headers: &mut HeaderMap) {
    let lists: Vec<_> = headers.get_all(CONNECTION).iter().cloned().collect();
    let listed = lists.iter().flat_map(|list| list.to_str().unwrap_or_default().split(','));
    for name in listed.map(str::trim).chain(HOP_BY_HOP) {
        headers.remove(name);
    }
}
