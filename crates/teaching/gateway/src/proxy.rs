//! Starts one proxy: its HTTP server, its node and, if needed, its demo backends.

use std::sync::mpsc::{self, Sender};
use std::sync::{Arc, OnceLock};

use anyhow::{Result, anyhow};
use hyper::StatusCode;
use splitbrain_core::caught;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::oneshot;

use crate::demo_backend;
use crate::driver::{Connections, Event, Gateway, NodeFailure};
use crate::http::{HttpRequest, HttpResponse, MAX_WAIT, Network, text};
use crate::lag::LagMonitor;
use crate::samples::{LoadTest, Recorder};
use crate::settings::Settings;

/// A running proxy, which stops when it is dropped.
pub(crate) struct Proxy {
    pub(crate) name: &'static str,
    pub(crate) url: String,
    pub(crate) recorder: Arc<Recorder>,
    lag: LagMonitor,
    network: Network,
    node: Sender<Event>,
    failure: Arc<OnceLock<NodeFailure>>,
    _runtime: Runtime,
}

impl Proxy {
    pub(crate) fn start(
        name: &'static str,
        gateway: Gateway,
        port: u16,
        settings: &Settings,
    ) -> Result<Self> {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let _context = runtime.enter();
        let network = Network::new();
        let recorder = Arc::new(Recorder::new(settings.scenario.timeout()));
        let lag = LagMonitor::start();
        let (node, events) = mpsc::channel();
        let handler = {
            let (node, recorder) = (node.clone(), Arc::clone(&recorder));
            move |request| handle(request, node.clone(), Arc::clone(&recorder))
        };
        let address = network.serve(port, handler).map_err(|error| {
            anyhow!("cannot listen on port {port}: {error}; try another --port")
        })?;
        let backends = match settings.backends.as_slice() {
            [] => demo_backend::start(&network, &settings.scenario.backends)?,
            own => own.to_vec(),
        };
        let connections = Connections {
            events,
            sender: node.clone(),
            backends,
            network: network.clone(),
            runtime: runtime.handle().clone(),
        };
        let failure = spawn_node(gateway, connections, settings.exercise.clone());
        let url = format!("http://{address}/");
        Ok(Self { name, url, recorder, lag, network, node, failure, _runtime: runtime })
    }

    /// Returns an error if the node has panicked or broken a rule.
    pub(crate) fn check_node(&self) -> Result<(), NodeFailure> {
        self.failure.get().cloned().map_or(Ok(()), Err)
    }

    /// A warning if a lack of sockets or CPU time has distorted the results of a test.
    pub(crate) fn resource_warning(&self, test: &LoadTest) -> Option<String> {
        if let Some(error) = self.network.exhaustion() {
            return Some(format!("the proxy ran out of sockets ({error}). Check 'ulimit -Hn'."));
        }
        let lag = self.lag.total(test.start..test.start + test.duration);
        (lag > test.duration / 20).then(|| {
            format!("the proxy was short of CPU time for {lag:.1?}, which distorts the results. Try again when this machine is less busy.")
        })
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        _ = self.node.send(Event::Stop);
    }
}

/// The thread is never joined, so that a handler in an endless loop can't block Ctrl-C.
fn spawn_node(
    gateway: Gateway,
    connections: Connections,
    exercise: String,
) -> Arc<OnceLock<NodeFailure>> {
    let failure = Arc::new(OnceLock::new());
    let slot = Arc::clone(&failure);
    std::thread::spawn(move || {
        let result = caught(move || gateway(&connections));
        if let Err(error) = result.unwrap_or_else(|panic| Err(anyhow!("panicked: {panic}"))) {
            _ = slot.set(NodeFailure(format!(
                "your gateway {error}\nTo debug it in the simulator, run: splitbrain check {exercise}"
            )));
        }
    });
    failure
}

/// If the client disconnects, hyper drops this future and the request counts as timed out.
async fn handle(
    request: HttpRequest,
    node: Sender<Event>,
    recorder: Arc<Recorder>,
) -> HttpResponse {
    let sample = recorder.begin();
    let (client, response) = oneshot::channel();
    _ = node.send(Event::Request(request, client));
    let response = match tokio::time::timeout(MAX_WAIT, response).await {
        Ok(Ok(response)) => response,
        _ => text(StatusCode::GATEWAY_TIMEOUT, "the gateway did not reply"),
    };
    recorder.finish(sample, response.status());
    response
}
