//! Connections of clients, each with limits on its number, size and time.

use std::convert::Infallible;
use std::future::poll_fn;
use std::io::ErrorKind;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::{Duration, Instant};

use http_body_util::{BodyExt, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, copy, sink};
use tokio::sync::{Semaphore, oneshot};
use tokio::task::{JoinSet, yield_now};
use tokio::time::{sleep, timeout};
use tokio_io_timeout::TimeoutStream;

use super::answer::{Body, Failure, JSON, Outcome, whole};
use super::asked::Asked;
use super::audit::{Action, Refusals};
use super::client::Client;
use super::guard::{Access, Guard, check_one_host};
use super::key_access::needs_key;
use super::listener::{Listener, Stream};
use super::places::{Activity, Busy, Place, Places};
use super::query::Query;
use super::routes;
use super::source::{Reopen, Simulation, Source};
use super::tasks::Scrapes;
use crate::certificates::Peer;
use crate::limits;
use crate::log::LogLimiter;
use crate::runtime::first_of;
use crate::runtime::slots::{descriptor_share, is_share_taken};

/// Time in which a client must send a request, and the time for which a connection may be idle.
const REQUEST_TIME: Duration = Duration::from_secs(30);
/// Time for which a client may leave a response unread.
const WRITE_TIME: Duration = Duration::from_secs(30);
/// Size of the buffer for the head of a request.
const HEAD_BYTES: usize = 16 << 10;
/// Delay after the system could not accept a connection.
const PAUSE: Duration = Duration::from_millis(100);
/// Limits of what is read and dropped after the last response.
const LINGER_TIME: Duration = Duration::from_secs(5);
const LINGER_BYTES: u64 = 64 << 20;

/// State that all connections share.
pub(super) struct State {
    source: Arc<dyn Source>,
    guard: Arc<Guard>,
    /// Places for event streams.
    streams: Arc<Semaphore>,
    scrapes: Arc<Scrapes>,
    refusals: Refusals,
}

impl State {
    pub(super) fn new(source: Arc<dyn Source>, guard: Arc<Guard>) -> Arc<Self> {
        let streams = Arc::new(Semaphore::new(limits::ADMIN_STREAMS));
        Arc::new(Self {
            source,
            guard,
            streams,
            scrapes: Arc::default(),
            refusals: Refusals::default(),
        })
    }
}

/// Serves clients until `stopped` ends.
pub(super) async fn accept(listener: Listener, state: Arc<State>, stopped: oneshot::Receiver<()>) {
    let mut places = Places::default();
    let mut connections = JoinSet::new();
    let failing = LogLimiter::default();
    let serve = async {
        loop {
            while connections.try_join_next().is_some() {}
            let (stream, client) = match listener.accept().await {
                Ok(accepted) => accepted,
                Err(error) => {
                    failing.warn(format_args!(
                        "the admin endpoint cannot accept a connection: {error}"
                    ));
                    sleep(PAUSE).await;
                    continue;
                }
            };
            let place = places.make_room(Instant::now(), descriptor_share(), is_share_taken());
            let activity = Activity::new();
            let (address, socket) = client.unzip();
            let refusal = socket.and_then(|socket| state.guard.user_refusal(socket));
            let client = Client::new(place, address, refusal);
            let connection = serve(stream, Arc::clone(&state), client, Arc::clone(&activity));
            places.add(place, activity, connections.spawn(connection));
            if place == Place::Spare {
                // The connection reads its request before later ones can replace it.
                yield_now().await;
            }
        }
    };
    let (mut serve, mut stopped) = (pin!(serve), pin!(stopped));
    poll_fn(|context| match stopped.as_mut().poll(context) {
        Poll::Ready(_) => Poll::Ready(()),
        Poll::Pending => serve.as_mut().poll(context),
    })
    .await;
}

/// Serves the HTTP requests of one connection. A connection on a spare place gets only one.
async fn serve(
    stream: Box<dyn Stream>,
    state: Arc<State>,
    mut client: Client,
    activity: Arc<Activity>,
) {
    let secured = client.secure(Box::into_pin(stream), state.guard.certificates.as_deref());
    let stream = match timeout(REQUEST_TIME, secured).await {
        Ok(Ok(stream)) => stream,
        Ok(Err(error)) if error.kind() == ErrorKind::PermissionDenied => {
            return state.refusals.log("a connection", &client.origin(), &error);
        }
        Ok(Err(_)) | Err(_) => return,
    };
    let mut stream = TimeoutStream::new(stream);
    stream.set_write_timeout(Some(WRITE_TIME));
    let mut stream = Box::pin(stream);
    let answer = service_fn(|request| {
        let (state, client, busy) = (Arc::clone(&state), &client, activity.begin());
        async move { Ok::<_, Infallible>(holding(respond(&state, client, request).await, busy)) }
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(REQUEST_TIME)
        .max_buf_size(HEAD_BYTES)
        .keep_alive(client.place == Place::Regular)
        .serve_connection(TokioIo::new(&mut stream), answer);
    let lapse = async {
        Peer::lapse_of(client.tls.as_deref()).await;
        ErrorKind::PermissionDenied.into()
    };
    // A client that breaks off has no answer to read.
    let _ = first_of(async { connection.await.map_err(std::io::Error::other) }, lapse).await;
    let _ = timeout(LINGER_TIME, linger(stream)).await;
}

/// Reads until the client closes. Closing a socket with unread data sends a reset, which can
/// overtake the response (RFC 9112, 9.6).
async fn linger(mut stream: impl AsyncRead + AsyncWrite + Unpin) {
    let _ = stream.shutdown().await;
    let _ = copy(&mut stream.take(LINGER_BYTES), &mut sink()).await;
}

/// Keeps a connection busy until the body of its response has ended.
fn holding(response: Response<Body>, busy: Busy) -> Response<Body> {
    // The closure is never called: it only owns `busy` for as long as the body exists. `map_frame`
    // would lose the length of the body.
    let hold = move |never| {
        let _busy = &busy;
        never
    };
    response.map(|body| body.map_err(hold).boxed_unsync())
}

/// Returns the response to a request, and logs it if it is a refusal.
async fn respond(state: &State, client: &Client, request: Request<Incoming>) -> Response<Body> {
    let (method, uri) = (request.method().clone(), request.uri().clone());
    let asks_for_realm = state.guard.asks_for_realm(&request);
    run(state, client, request).await.unwrap_or_else(|failure| {
        if !asks_for_realm {
            state.refusals.note(&method, uri.path(), &client.origin(), &failure);
        }
        failure.into_response()
    })
}

/// Checks the access of a request, and runs the handler of its route.
async fn run(state: &State, client: &Client, request: Request<Incoming>) -> Outcome {
    let (mut name, mut method, mut path) = ("", request.method(), request.uri().path());
    check_one_host(&request)?;
    if let Some(probe) = routes::probe(method, path) {
        // Load balancers send any `Host` or none, and a probe reveals nothing to a web page.
        (method, path) = (&Method::GET, probe);
    } else if client.place == Place::Spare
        && !state.guard.has_token(&request)
        && state.guard.admin(client).is_none()
    {
        // Spare places are reserved for probes and for administrators.
        return Err(Failure::busy("too many connections are open"));
    } else {
        state.guard.check_transport(client)?;
        state.guard.check(&request)?;
    }
    let simulation = state.source.simulation();
    if let Some(simulation) = simulation {
        super::page::check_slash(path)?;
        (name, path) = chosen(path);
        if path == "/play" {
            return play(simulation, request).await;
        }
    }
    let (route, segment) = routes::find(method, path)?;
    let access = state.guard.admit(client, route, &request)?;
    let reopen = Reopen { source: Arc::clone(&state.source), name: name.to_owned() };
    let member = reopen.member()?;
    let is_usual = matches!(access, Access::Usual);
    let key_check = if is_usual { state.guard.check_key(&request, &*member) } else { Ok(()) };
    let may_read_names = !is_usual
        || (key_check.is_ok()
            && client.refusal.is_none()
            && state.guard.check_token(&request).is_ok());
    if needs_key(route) {
        key_check?;
    }
    // The page keeps its filter in its own address.
    let parameters = request.uri().query().filter(|_| route.returns != "page");
    let query = Query::parse(parameters.unwrap_or_default(), route.parameters)?;
    // Also a body that is not used must be well-formed before anything changes.
    let body = match *method {
        Method::GET | Method::HEAD => Bytes::new(),
        _ => read(request.into_body()).await?,
    };
    let (streams, scrapes) = (Arc::clone(&state.streams), Arc::clone(&state.scrapes));
    let files = simulation.map_or(&[][..], Simulation::files);
    let asked =
        Asked { member, reopen, segment, query, body, streams, scrapes, files, may_read_names };
    let who = || format!("{} from {}", state.guard.proof(&access), client.origin());
    let action = simulation.map_or_else(|| Action::begin(route, &asked, who), |_| None);
    let outcome = (route.run)(asked).await;
    if let Some(action) = action {
        action.end(&outcome);
    }
    outcome
}

/// Splits `/from/NAME/members` into `NAME` and `/members`. Any other path has an empty name.
fn chosen(path: &str) -> (&str, &str) {
    let rest = path.strip_prefix("/from/");
    rest.and_then(|rest| rest.split_at_checked(rest.find('/')?)).unwrap_or(("", path))
}

/// Reads or changes a simulated cluster.
async fn play(simulation: &dyn Simulation, request: Request<Incoming>) -> Outcome {
    let body = match *request.method() {
        Method::GET => None,
        Method::POST => Some(read(request.into_body()).await?),
        _ => return Err(Failure::wrong_method(&["GET", "POST"], "/play accepts GET and POST")),
    };
    Ok(whole(JSON, simulation.play(body.as_deref())?))
}

/// Reads the body of a request.
async fn read(body: Incoming) -> Result<Bytes, Failure> {
    let whole = timeout(REQUEST_TIME, Limited::new(body, limits::MESSAGE_BYTES).collect());
    let whole = whole.await.map_err(|_| {
        let text = format!("the body did not arrive within {} s", REQUEST_TIME.as_secs());
        Failure::new(StatusCode::REQUEST_TIMEOUT, "timeout", text)
    })?;
    whole.map(|body| body.to_bytes()).map_err(|error| {
        if error.is::<http_body_util::LengthLimitError>() {
            let text = format!("the body is longer than {} bytes", limits::MESSAGE_BYTES);
            return Failure::new(StatusCode::PAYLOAD_TOO_LARGE, "payload_too_large", text);
        }
        Failure::bad_request(format!("the body cannot be read: {error}"))
    })
}
