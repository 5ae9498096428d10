//! The program of `stopped` in Rust, with Tokio.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

pub fn main() -> ! {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let listener = TcpListener::bind("0.0.0.0:7000").unwrap();
    eprintln!("listening");
    loop {
        let (stream, runtime) = (listener.accept().unwrap().0, runtime.handle().clone());
        std::thread::spawn(move || serve(stream, &runtime));
    }
}

fn serve(mut stream: TcpStream, runtime: &tokio::runtime::Handle) {
    let mut mode = [0; 32];
    let length = stream.read(&mut mode).unwrap();
    let begin = Instant::now();
    match &mode[..length] {
        b"sleep\n" => std::thread::sleep(super::WAIT),
        b"tokio\n" => runtime.block_on(async { tokio::time::sleep(super::WAIT).await }),
        b"channel\n" => {
            let (_sender, receiver) = std::sync::mpsc::channel::<()>();
            receiver.recv_timeout(super::WAIT).unwrap_err();
        }
        b"socket\n" => {
            stream.set_read_timeout(Some(super::WAIT)).unwrap();
            stream.read_exact(&mut [0]).unwrap_err();
        }
        b"sync\n" => (0..20).for_each(|_| std::fs::File::create("data/file").unwrap().sync_all().unwrap()),
        // The kernel cannot sync a socket. The connection then stays open without a response.
        b"impossible sync\n" if nix::unistd::fsync(&stream).is_err() => return std::mem::forget(stream),
        b"three ticks\n" => {
            std::thread::sleep(super::WAIT);
            std::thread::sleep(super::WAIT);
            eprintln!("second tick");
            std::thread::sleep(super::WAIT);
        }
        // Only an orphan has work to do.
        b"orphan\n" => {
            let script = "(i=0; while [ $i -lt 20000 ]; do i=$((i+1)); done; echo 0 0) &";
            let mut shell = std::process::Command::new("sh");
            shell
                .args(["-c", script])
                .stdout(std::os::fd::OwnedFd::from(stream))
                .status()
                .unwrap();
            return;
        }
        _ => {}
    }
    let wall: Duration = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    let response = format!("{} {}\n", begin.elapsed().as_micros(), wall.as_millis());
    stream.write_all(response.as_bytes()).unwrap();
}
