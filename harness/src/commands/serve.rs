//! `harness serve`: runs the web server of `crate::commands::serve::routes` until Ctrl-C.

mod routes;

use super::print;
use crate::cli::ServeOptions;
use crate::commands::serve::routes::Server;
use crate::process::exit;
use crate::process::stop::Stop;
use crate::ui::browser;
use anyhow::{Context, Result};
use std::net::SocketAddr;
use std::process::ExitCode;

pub fn serve(options: &ServeOptions) -> Result<ExitCode> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .context("cannot start the runtime")?;
    runtime.block_on(async {
        let mut stop = Stop::listen().context("cannot listen for signals")?;
        let address = SocketAddr::new(options.host, options.port);
        let server = Server::listen(options.store.clone(), address).await?;
        let address = server.address()?;
        print(&format!(
            "Serving {} at http://{address}/   Ctrl-C stops\n",
            options.store.display()
        ));
        if !address.ip().is_loopback() {
            eprintln!("note: anyone who can reach {address} can read the store");
        }
        if options.open {
            browser::open(format!("http://{address}/").as_ref());
        }
        server.run(stop.wait()).await?;
        Ok(match stop.requested() {
            // Ctrl-C is the normal way to end the server.
            Some(exit::INTERRUPTED) | None => ExitCode::SUCCESS,
            Some(code) => ExitCode::from(code),
        })
    })
}
