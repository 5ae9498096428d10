//! Routes for campaigns: the list, each campaign's page and files, and the comparison of two campaigns.

use super::query::Query;
use super::{AppState, entry, files, files_page, render, response, send};
use crate::batch::campaign::page;
use axum::extract::{Path as UrlPath, RawQuery, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect, Response};
use response::html;
use results::RunDir;
use results::browse::campaign::{self, Campaign, changes, list};
use results::text::visible;

/// Number of campaigns above the list of runs.
const RECENT_CAMPAIGNS_MAX: usize = 3;

/// The newest campaigns, for the list of runs.
pub fn recent_campaigns(state: &AppState) -> Vec<Campaign> {
    page::newest(state.store.root(), None, RECENT_CAMPAIGNS_MAX)
}

pub async fn show_list(State(state): State<AppState>) -> Response {
    render(move || {
        Ok(html(
            StatusCode::OK,
            list::page(&page::newest(state.store.root(), None, usize::MAX))?,
        ))
    })
    .await
}

pub async fn redirect_to_directory(UrlPath(id): UrlPath<String>) -> Response {
    Redirect::permanent(&format!("/campaigns/{}/", results::text::encoded(&id))).into_response()
}

pub async fn show(State(state): State<AppState>, UrlPath(id): UrlPath<String>) -> Response {
    render(move || {
        let campaigns = page::newest(state.store.root(), Some(&id), 2);
        Ok(match campaigns.as_slice() {
            [first, earlier @ ..] if first.id == id => {
                html(StatusCode::OK, campaign::page(first, earlier.first())?)
            }
            _ => response::not_found(),
        })
    })
    .await
}

pub async fn file(State(state): State<AppState>, UrlPath((id, path)): UrlPath<(String, String)>) -> Response {
    // The report of a run links to this directory.
    if let Some(run) = path.strip_suffix("/nodes").map(str::to_owned) {
        return render(move || match page::find(state.store.root(), &id) {
            // This proves that the path stays in the campaign.
            Some(campaign) if files::open(&campaign, &format!("{run}/report.html")).is_some() => {
                files_page(&entry(RunDir::at(&campaign.join(run)).row()))
            }
            _ => Ok(response::not_found()),
        })
        .await;
    }
    send(move || {
        let directory = page::find(state.store.root(), &id)?;
        files::open(&directory, &path)
    })
    .await
}

pub async fn compare(State(state): State<AppState>, RawQuery(query): RawQuery) -> Response {
    render(move || {
        let query = Query::parse(query.as_deref().unwrap_or_default());
        let mut chosen = Vec::new();
        for id in query.all("campaign") {
            let found = page::newest(state.store.root(), Some(id), 1).pop();
            match found.filter(|campaign| campaign.id == id) {
                Some(campaign) => chosen.push(campaign),
                None => {
                    let message = format!("Campaign {} not found.", visible(id, 80));
                    return Ok(response::error(StatusCode::NOT_FOUND, &message));
                }
            }
        }
        Ok(match chosen.as_slice() {
            [one, other] => html(StatusCode::OK, changes::page(one, other)?),
            _ => response::error(
                StatusCode::BAD_REQUEST,
                "Select two campaigns in the list, then Compare two.",
            ),
        })
    })
    .await
}
