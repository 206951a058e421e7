//! Turns a request of the engine into reads and writes of single records.

use std::future::poll_fn;
use std::task::Poll;

use seafoam_proto::unstable::{Access, StoreResponse};

use super::{RecordWrite, Store};

/// Serves a request with a separate operation of the store for each record.
pub(super) async fn one_by_one(store: &(impl Store + ?Sized), access: &Access) -> StoreResponse {
    match access {
        Access::Record { name, write } => single(store, name, write.as_ref()).await,
        Access::ReadEach(names) => {
            let reads: Vec<_> = names.iter().map(|name| single(store, name, None)).collect();
            concurrently(reads).await
        }
        Access::WriteEach(writes) => {
            let writes: Vec<_> =
                writes.iter().map(|(name, write)| single(store, name, Some(write))).collect();
            concurrently(writes).await
        }
        Access::Rows(_) => {
            StoreResponse::Failed("a record has the row format, which needs PostgreSQL".to_owned())
        }
    }
}

async fn single(
    store: &(impl Store + ?Sized),
    name: &str,
    write: Option<&RecordWrite>,
) -> StoreResponse {
    let response = match write {
        None => store.read(name).await.map(StoreResponse::Read),
        Some(write) => store.write(name, write).await.map(of_version),
    };
    response.unwrap_or_else(StoreResponse::Failed)
}

pub(super) fn of_version(version: Option<String>) -> StoreResponse {
    version.map_or(StoreResponse::Conflict, StoreResponse::Written)
}

/// Polls all parts together, and returns their responses in order.
async fn concurrently(parts: Vec<impl Future<Output = StoreResponse>>) -> StoreResponse {
    let mut responses = vec![None; parts.len()];
    let mut parts: Vec<_> = parts.into_iter().map(Box::pin).collect();
    poll_fn(|context| {
        for (part, response) in parts.iter_mut().zip(&mut responses) {
            if response.is_none()
                && let Poll::Ready(result) = part.as_mut().poll(context)
            {
                *response = Some(result);
            }
        }
        if responses.iter().all(Option::is_some) { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
    StoreResponse::Each(responses.into_iter().flatten().collect())
}
