//! A web service that counts its visits, and asks the other replicas for theirs. Start it in two
//! terminals with `SEAFOAM_CLUSTER_NAME=shop`, and open the addresses that it prints.
#![allow(clippy::print_stdout)]

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::get;
use seafoam::{AsyncHandlers, Cluster, Config, Group, GroupEvent};
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::Mutex;

const TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Clone)]
struct App {
    replicas: Group,
    visits: Arc<Mutex<u64>>,
}

async fn visit(State(app): State<App>) -> Result<String, StatusCode> {
    *app.visits.lock().await += 1;
    let mut lines = vec![format!("here: {}\n", app.visits.lock().await)];
    let responses = app.replicas.ask(b"", TIMEOUT).map_err(|_| StatusCode::SERVICE_UNAVAILABLE)?;
    while let Some(event) = responses.recv().await {
        if let GroupEvent::Answer { node, bytes, error: None } = &*event {
            lines.push(format!("{}: {}\n", node.name, String::from_utf8_lossy(bytes)));
        }
    }
    Ok(lines.concat())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut terminate = signal(SignalKind::terminate())?;
    let stop = async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = tokio::signal::ctrl_c() => {}
        }
    };
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    println!("http://{}", listener.local_addr()?);

    // snippet serve
    let cluster = Cluster::start(Config::new()).await?;
    let replicas = cluster.group("visits")?;
    let visits = Arc::new(Mutex::new(0));
    let app = App { replicas: replicas.clone(), visits: Arc::clone(&visits) };

    let handlers = AsyncHandlers::new().on_request(move |_sender, _bytes| {
        let visits = Arc::clone(&visits);
        async move { Ok(visits.lock().await.to_string().into_bytes()) }
    });
    let serving = tokio::spawn(async move { replicas.serve_async(handlers).await });

    app.replicas.settled(TIMEOUT).await?;
    let router = Router::new().route("/", get(visit)).with_state(app);
    axum::serve(listener, router).with_graceful_shutdown(stop).await?;
    cluster.leave(TIMEOUT).await?; // responds to the requests in progress, and ends `serve_async`
    serving.await??;
    cluster.close().await?;
    // end
    Ok(())
}
