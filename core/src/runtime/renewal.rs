//! Applies renewed certificates and changed lists of identities, and ends the connections that they no longer admit.

use std::sync::Arc;

use tokio::time::sleep;

use crate::certificates::{CHECK_INTERVAL, Certificates, Sources};
use crate::log::logged;
use crate::shared::Shared;
use crate::system::executor::waiting_for_disk_often;

/// Gives a cluster its certificates. Call it before its other tasks start.
pub(super) fn start(shared: &Arc<Shared>, certificates: Arc<Certificates>) {
    shared.certificates.get_or_init(|| Arc::clone(&certificates));
    shared.feed(|engine, _| {
        engine.set_own_identity(certificates.own().identity);
        engine.set_authorities(certificates.authority_ids());
    });
    super::spawn(shared, follow_files(Arc::clone(shared), Arc::clone(&certificates)));
    // A task of its own, because certificates expire even while the disk hangs.
    super::spawn(shared, async move {
        loop {
            sleep(CHECK_INTERVAL).await;
            certificates.check_peers();
        }
    });
}

async fn follow_files(shared: Arc<Shared>, certificates: Arc<Certificates>) {
    let (mut last, mut reported) = (None, None);
    loop {
        sleep(CHECK_INTERVAL).await;
        let Some(sources) = Sources::of(&shared.settings.read()) else { return };
        let (before, all) = (certificates.own(), Arc::clone(&certificates));
        let outcome =
            waiting_for_disk_often(move || all.reload(&sources).map_err(std::io::Error::other));
        let failure = outcome.await.err().map(|error| error.to_string());
        shared.engine.lock().set_authorities(certificates.authority_ids());
        certificates.check_peers();
        let (name, own) = (&shared.name, certificates.own());
        if own != before {
            logged!(Info, "{name}: now uses {own}");
        }
        // A tool writes its files one after the other, so only a failure that lasts is reported.
        if failure.is_none() || last.is_some() {
            certificates.set_failing(failure.is_some());
            match &failure {
                _ if failure == reported => {}
                Some(failure) => logged!(Warn, "{name}: {failure}"),
                None => logged!(
                    Info,
                    "{name}: the files of certificates and identities are in use again"
                ),
            }
            reported.clone_from(&failure);
        }
        last = failure;
    }
}
