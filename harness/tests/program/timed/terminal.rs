//! Runs on a pseudo-terminal.

use crate::place::{HARNESS, Place, isolated_nodes, wait_for_operations};
use nix::fcntl::OFlag;
use nix::libc;
use nix::pty::{grantpt, posix_openpt, ptsname_r, unlockpt};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use std::fs::File;
use std::io::{Read, Write};
use std::num::NonZeroU16;
use std::os::fd::OwnedFd;
use std::os::unix::fs::OpenOptionsExt;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use test_support::isolate;

/// Tall enough that no output of a test scrolls out of sight.
const ROWS: NonZeroU16 = NonZeroU16::new(200).unwrap();
const COLUMNS: NonZeroU16 = NonZeroU16::new(100).unwrap();

/// A terminal with a command in the foreground.
pub struct Terminal {
    child: Child,
    keys: File,
    screen: Arc<Mutex<vt100::Parser>>,
}

impl Terminal {
    /// Starts the harness on a new terminal.
    fn start(place: &Place, arguments: &str) -> Terminal {
        Terminal::start_without_store(&format!("{arguments} --store '{}'", place.store().display()))
    }

    /// Like `start`, for a command without a store.
    fn start_without_store(arguments: &str) -> Terminal {
        Terminal::shell(&format!("'{HARNESS}' {arguments}"))
    }

    /// Like `start`, for a shell command. At its end, the screen shows its exit code and the modes
    /// of the terminal.
    pub fn shell(line: &str) -> Terminal {
        // Ctrl-C may also reach this shell.
        let command =
            format!("trap : INT; stty rows {ROWS} cols {COLUMNS}; {line}; echo \"code $?\"; stty -a");
        let (keys, device) = open_pseudo_terminal();
        let mut shell = Command::new("sh");
        isolate(&mut shell).args(["-c", &command]).env("TERM", "xterm");
        shell
            .stdin(device.try_clone().unwrap())
            .stdout(device.try_clone().unwrap())
            .stderr(device);
        // SAFETY: Between fork and exec, the closure makes only two system calls, which are async-signal-safe.
        unsafe {
            shell.pre_exec(|| {
                nix::unistd::setsid()?;
                nix::errno::Errno::result(libc::ioctl(0, libc::TIOCSCTTY, 0))?;
                Ok(())
            });
        }
        let child = shell.spawn().unwrap();
        let screen = Arc::new(Mutex::new(vt100::Parser::new(ROWS, COLUMNS, 0)));
        let (mut out, shared) = (keys.try_clone().unwrap(), Arc::clone(&screen));
        std::thread::spawn(move || {
            let mut bytes = [0; 4096];
            while let Ok(count @ 1..) = out.read(&mut bytes) {
                shared.lock().unwrap().process(&bytes[..count]);
            }
        });
        Terminal { child, keys, screen }
    }

    fn screen(&self) -> String {
        let parser = self.screen.lock().unwrap();
        // Row by row, since the terminal joins lines as wide as the screen with the next ones.
        let rows: Vec<String> = parser.screen().rows(0, COLUMNS.get()).collect();
        rows.join("\n")
    }

    pub fn wait_for(&self, what: impl Fn(&str) -> bool) -> String {
        let deadline = Instant::now() + Duration::from_secs(60);
        loop {
            let screen = self.screen();
            if what(&screen) {
                return screen;
            }
            assert!(
                Instant::now() < deadline,
                "timed out; the screen shows:\n{screen}"
            );
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// Whether the cursor is hidden.
    pub fn hides_cursor(&self) -> bool {
        self.screen.lock().unwrap().screen().hide_cursor()
    }

    pub fn press(&mut self, key: &str) {
        self.keys.write_all(key.as_bytes()).unwrap();
        self.keys.flush().unwrap();
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ = killpg(Pid::from_raw(self.child.id().cast_signed()), Signal::SIGKILL);
        let _ = self.child.wait();
    }
}

/// Opens both ends of a pseudo-terminal: the master (keyboard and screen), and the device for programs. Other
/// tests start processes concurrently, so both ends are close-on-exec from the start.
fn open_pseudo_terminal() -> (File, File) {
    let master = posix_openpt(OFlag::O_RDWR | OFlag::O_NOCTTY | OFlag::O_CLOEXEC).unwrap();
    grantpt(&master).unwrap();
    unlockpt(&master).unwrap();
    let mut options = File::options();
    options.read(true).write(true).custom_flags(libc::O_NOCTTY);
    let device = options.open(ptsname_r(&master).unwrap()).unwrap();
    (OwnedFd::from(master).into(), device)
}

/// The live lines at the bottom of a screen, which begin with the phase.
fn live_lines(screen: &str) -> Vec<&str> {
    let lines: Vec<&str> = screen.lines().collect();
    let first = lines
        .iter()
        .rposition(|line| line.starts_with("  run  "))
        .unwrap_or(lines.len());
    lines[first..]
        .iter()
        .copied()
        .filter(|line| !line.trim().is_empty())
        .collect()
}

#[test]
fn a_run_draws_four_lines_handles_keys_and_restores_the_terminal() {
    let place = Place::new();
    let mut terminal = Terminal::start(
        &place,
        "test --nemesis kill --time-limit 60 --seed 3 --rate 100 --evidence off",
    );
    // The screen may show only a part of a frame.
    let screen = terminal.wait_for(|screen| screen.contains("p99") && live_lines(screen).len() >= 4);
    let lines = live_lines(&screen);
    let heads: Vec<&str> = lines
        .iter()
        .map(|line| line.get(..10).unwrap_or(line).trim())
        .collect();
    assert_eq!(heads, ["run", "ops", "nodes", "fault"], "{screen}");
    assert!(lines[0].contains('━') || lines[0].contains('╸'), "{screen}");
    assert!(lines[0].contains(" / 1:00"), "{screen}");
    assert!(
        screen.contains("paxos · decree · kill") && screen.contains("seed 3"),
        "{screen}"
    );
    terminal.press("?");
    terminal.wait_for(|screen| screen.contains("p pause the load"));
    terminal.press("p");
    terminal.wait_for(|screen| {
        screen.contains("load paused; p resumes it")
            && live_lines(screen)
                .first()
                .is_some_and(|line| line.contains("load paused"))
    });
    terminal.press("p");
    terminal.wait_for(|screen| screen.contains("load resumed"));
    terminal.press("l");
    terminal.wait_for(|screen| screen.contains("   n1  ") && screen.contains("   n5  "));
    terminal.press("h");
    terminal.wait_for(|screen| screen.contains("healing; no more faults"));
    terminal.wait_for(|screen| {
        live_lines(screen)
            .last()
            .is_some_and(|line| line.contains("none"))
    });
    terminal.press("s");
    let screen = terminal.wait_for(|screen| screen.contains("code ") && screen.contains("icanon"));
    assert!(screen.contains(" VALID "), "{screen}");
    assert!(
        !screen.contains("-icanon") && screen.contains(" echo ") && !screen.contains(" -echo "),
        "{screen}"
    );
    assert!(
        live_lines(&screen).is_empty(),
        "the live lines are gone:\n{screen}"
    );
}

#[test]
fn a_second_ctrl_c_on_the_terminal_ends_a_run() {
    let place = Place::new();
    let mut terminal = Terminal::start(
        &place,
        "test --nemesis kill --time-limit 60 --rate 100 --evidence off",
    );
    wait_for_operations(&place);
    terminal.press("\u{3}");
    let screen = terminal.wait_for(|screen| screen.contains("code "));
    assert!(screen.contains("Ctrl-C again stops at once"), "{screen}");
    assert!(
        screen.contains("code 0"),
        "once is no reason to lose the verdict:\n{screen}"
    );
    // The system never recovers. After the first Ctrl-C, the run waits for the recovery until the second
    // Ctrl-C.
    let descriptor = place.write("nowhere.toml", &isolated_nodes("nowhere"));
    let arguments = format!(
        "test '{descriptor}' --node-count 1 --nemesis none --time-limit 60 --recovery-time 60 --rate 100"
    );
    let mut terminal = Terminal::start(&place, &arguments);
    terminal.wait_for(|screen| screen.contains("  run  "));
    terminal.press("\u{3}");
    terminal.wait_for(|screen| screen.contains("  recover"));
    terminal.press("\u{3}");
    terminal.wait_for(|screen| {
        screen.contains("code 130") && screen.contains("icanon") && !screen.contains("-icanon")
    });
}

#[test]
fn init_asks_for_missing_options() {
    let place = Place::new();
    let directory = place.directory.path().join("mydb");
    let mut terminal = Terminal::start_without_store(&format!("init '{}'", directory.display()));
    for (question, answer) in [
        ("Language of the client program", "\n"),
        ("Command that starts a node of your system?", "mydb {ip}\n"),
        ("URL that returns 2xx when a node is ready?", "http://{ip}:7/up\n"),
        ("Workload?", "set\n"),
    ] {
        terminal.wait_for(|screen| screen.contains(question));
        terminal.press(answer);
    }
    terminal.wait_for(|screen| screen.contains("code 0"));
    let text = std::fs::read_to_string(directory.join("system.toml")).unwrap();
    assert!(
        text.contains(r#"command = ["mydb", "{ip}"]"#) && text.contains("[workload.set]"),
        "{text}"
    );
    assert!(directory.join("client.py").is_file() && !directory.join("server.py").exists());
}
