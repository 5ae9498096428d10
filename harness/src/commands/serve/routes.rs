//! `harness serve`: shows the store in a browser.
//!
//! The server is read-only and reads only from the store: no path leads out of a run's directory. Every
//! response forbids the browser to load anything from other origins. The pages themselves come from
//! `results::browse`.
//!
//! Read next: `host` for the accepted requests, `files` for the files of a run, `follow` for a run in
//! progress, `campaigns` for campaigns.

mod campaigns;
mod files;
mod follow;
mod host;
mod query;
mod response;

use anyhow::{Context, Result, anyhow};
use axum::extract::{Path as UrlPath, RawQuery, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use axum::{Router, middleware};
use query::Query;
use response::html;
use results::browse::runs::{self, RunEntry};
use results::browse::{self, compare, live, run};
use results::{RunDir, RunRow, Store};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;

/// Maximum number of browsers that follow runs in progress.
const FOLLOWERS_MAX: usize = 32;

#[derive(Clone)]
struct AppState {
    store: Store,
    followers: Arc<Semaphore>,
}

/// A server that is bound to its address but does not serve requests yet.
pub struct Server {
    listener: TcpListener,
    router: Router,
}

impl Server {
    pub async fn listen(store: PathBuf, address: SocketAddr) -> Result<Server> {
        let listener = TcpListener::bind(address).await.with_context(|| {
            format!("cannot listen at {address}; --port 0 chooses a free port, --host another address")
        })?;
        let state = AppState {
            store: Store::at(&store),
            followers: Arc::new(Semaphore::new(FOLLOWERS_MAX)),
        };
        let router = Router::new()
            .route("/", get(run_list))
            .route("/compare", get(compare_runs))
            .route("/campaigns/", get(campaigns::show_list))
            .route("/campaigns/compare", get(campaigns::compare))
            .route("/campaigns/{id}", get(campaigns::redirect_to_directory))
            .route("/campaigns/{id}/", get(campaigns::show))
            .route("/campaigns/{id}/{*file}", get(campaigns::file))
            .route("/style.css", get(style))
            .route("/browse.js", get(script))
            .route("/runs/{name}/{id}", get(redirect_to_directory))
            .route("/runs/{name}/{id}/", get(run_page))
            .route("/runs/{name}/{id}/{*file}", get(run_file))
            .route("/events/{name}/{id}", get(run_events))
            .fallback(async || response::not_found())
            .layer(middleware::from_fn(host::check))
            .with_state(state);
        Ok(Server { listener, router })
    }

    /// The listening address, with the actual port if port 0 was requested.
    pub fn address(&self) -> Result<SocketAddr> {
        self.listener
            .local_addr()
            .context("cannot read the address of the server")
    }

    /// Serves requests until `stop` completes.
    pub async fn run(self, stop: impl Future<Output = ()>) -> Result<()> {
        let serving = axum::serve(self.listener, self.router).into_future();
        // No graceful shutdown: a browser that follows a run would delay it for minutes.
        tokio::select! {
            result = serving => result.context("cannot accept connections"),
            () = stop => Ok(()),
        }
    }
}

fn all_runs(store: &Store) -> Vec<RunEntry> {
    store.list().into_iter().map(entry).collect()
}

fn entry(row: RunRow) -> RunEntry {
    RunEntry {
        is_in_progress: RunDir::at(&row.path).is_in_progress(),
        row,
    }
}

/// Finds a run by the two parts of its URL. They are compared with the runs in the store, and never used
/// directly as a path.
fn find(store: &Store, name: &str, id: &str) -> Option<RunEntry> {
    let mut rows = store.list().into_iter();
    rows.find(|row| row.name == name && row.id == id).map(entry)
}

async fn run_list(State(state): State<AppState>, RawQuery(query): RawQuery) -> Response {
    render(move || {
        let query = Query::parse(query.as_deref().unwrap_or_default());
        let (filter, errors) = query.filter();
        let store = state.store.root().display().to_string();
        let runs = all_runs(&state.store);
        let number = query.number("page");
        let campaigns = campaigns::recent_campaigns(&state);
        let page = runs::page(&store, &campaigns, &runs, &filter, number, &errors)?;
        Ok(html(StatusCode::OK, page))
    })
    .await
}

async fn redirect_to_directory(UrlPath((name, id)): UrlPath<(String, String)>) -> Response {
    let url = format!(
        "/runs/{}/{}/",
        results::text::encoded(&name),
        results::text::encoded(&id)
    );
    Redirect::permanent(&url).into_response()
}

async fn run_page(State(state): State<AppState>, UrlPath((name, id)): UrlPath<(String, String)>) -> Response {
    render(move || {
        let Some(found) = find(&state.store, &name, &id) else {
            return Ok(response::not_found());
        };
        let directory = RunDir::at(&found.row.path);
        if found.is_in_progress {
            let events = format!(
                "/events/{}/{}",
                results::text::encoded(&name),
                results::text::encoded(&id)
            );
            let snapshot = follow::snapshot(&directory.file("history.jsonl"));
            let page = live::page(&format!("{name}/{id}"), &events, &snapshot)?;
            return Ok(html(StatusCode::OK, page));
        }
        files_page(&found)
    })
    .await
}

fn files_page(found: &RunEntry) -> Result<Response> {
    let directory = RunDir::at(&found.row.path);
    let (files, omitted) = files::list(directory.path());
    let argv = directory.info().map_or_default(|info| info.redacted().argv);
    Ok(html(StatusCode::OK, run::page(found, &argv, &files, omitted)?))
}

async fn run_file(
    State(state): State<AppState>,
    UrlPath((name, id, path)): UrlPath<(String, String, String)>,
) -> Response {
    // The report links to this directory, whose files are listed on the run's page.
    if path == "nodes" {
        return Redirect::to("./#files").into_response();
    }
    send(move || {
        let found = find(&state.store, &name, &id)?;
        files::open(&found.row.path, &path)
    })
    .await
}

async fn send(open: impl FnOnce() -> Option<files::OpenFile> + Send + 'static) -> Response {
    match tokio::task::spawn_blocking(open).await {
        Ok(Some(file)) => file.into_response(),
        Ok(None) => response::not_found(),
        Err(_) => response::internal_error(),
    }
}

async fn compare_runs(State(state): State<AppState>, RawQuery(query): RawQuery) -> Response {
    render(move || {
        let query = Query::parse(query.as_deref().unwrap_or_default());
        let runs = all_runs(&state.store);
        let mut sides = Vec::new();
        let names = query.all("run").into_iter().map(str::trim);
        for name in names.filter(|name| !name.is_empty()) {
            match find_side(&state.store, &runs, name) {
                Ok(side) => sides.push(side),
                Err(message) => return Ok(response::error(StatusCode::NOT_FOUND, &message.to_string())),
            }
        }
        match sides.as_slice() {
            [left, right] => Ok(html(StatusCode::OK, compare::page(left, right)?)),
            _ => Ok(response::error(
                StatusCode::BAD_REQUEST,
                "Select two runs in the list, then Compare two.",
            )),
        }
    })
    .await
}

/// Finds a run to compare, by its URL in the list or by a name as on the command line. Paths are
/// not accepted.
fn find_side<'a>(store: &Store, runs: &'a [RunEntry], name: &str) -> Result<compare::Side<'a>> {
    let by_url = runs
        .iter()
        .find(|run| format!("{}/{}", run.row.name, run.row.id) == name);
    let found = match by_url {
        Some(found) => Some(found),
        None if name.contains('/') || name.starts_with('.') => None,
        None => {
            let directory = store.find(name)?;
            runs.iter().find(|run| run.row.path == directory.path())
        }
    };
    let entry = found.ok_or_else(|| anyhow!("Run {} not found.", results::text::visible(name, 80)))?;
    let directory = RunDir::at(&entry.row.path);
    directory.check_version()?;
    Ok(compare::Side {
        entry,
        results: directory.results(),
        info: directory.info().map(|info| info.redacted()),
    })
}

async fn run_events(
    State(state): State<AppState>,
    UrlPath((name, id)): UrlPath<(String, String)>,
) -> Response {
    let Ok(permit) = Arc::clone(&state.followers).try_acquire_owned() else {
        return response::error(
            StatusCode::SERVICE_UNAVAILABLE,
            "Too many browsers follow runs already.",
        );
    };
    let found = tokio::task::spawn_blocking(move || find(&state.store, &name, &id)).await;
    match found {
        Ok(Some(found)) => follow::events(RunDir::at(&found.row.path), permit),
        Ok(None) => response::not_found(),
        Err(_) => response::internal_error(),
    }
}

async fn style() -> Response {
    let content_type = [(header::CONTENT_TYPE, "text/css; charset=utf-8")];
    (content_type, response::own_content(browse::STYLE)).into_response()
}

async fn script() -> Response {
    let content_type = [(header::CONTENT_TYPE, "text/javascript; charset=utf-8")];
    (content_type, response::own_content(browse::SCRIPT)).into_response()
}

/// Runs a handler that reads files on the blocking thread pool.
async fn render(handler: impl FnOnce() -> Result<Response> + Send + 'static) -> Response {
    match tokio::task::spawn_blocking(handler).await {
        Ok(Ok(response)) => response,
        Ok(Err(error)) => {
            tracing::error!("cannot render a page: {error:#}");
            response::internal_error()
        }
        Err(_) => response::internal_error(),
    }
}
