//! The `stat` line of a process or thread (`proc_pid_stat(5)`).

/// The contents of a `stat` file.
pub struct Stat(Vec<u8>);

impl Stat {
    pub fn new(line: Vec<u8>) -> Stat {
        Stat(line)
    }

    /// A field by its number in the manual page. Only fields from 3 on are available: field 2, the program
    /// name, may contain any bytes.
    pub fn field(&self, number: usize) -> Option<&str> {
        let name_end = self.0.iter().rposition(|byte| *byte == b')')?;
        let rest = std::str::from_utf8(&self.0[name_end + 1..]).ok()?;
        rest.split_ascii_whitespace().nth(number.checked_sub(3)?)
    }

    pub fn number<N: std::str::FromStr>(&self, number: usize) -> Option<N> {
        self.field(number)?.parse().ok()
    }

    /// `R`, `S`, `D`, `T`, …
    pub fn state(&self) -> Option<char> {
        Stat::state_of(&self.0)
    }

    /// Like [`Stat::state`], without copying or splitting the line.
    pub fn state_of(line: &[u8]) -> Option<char> {
        line.get(memchr::memrchr(b')', line)? + 2)
            .copied()
            .map(char::from)
    }
}

/// The addresses of this process's command line, for [`crate::kernel::set_title`].
pub fn own_arguments() -> Option<std::ops::Range<u64>> {
    let stat = Stat::new(std::fs::read("/proc/self/stat").ok()?);
    Some(stat.number(48)?..stat.number(49)?)
}

/// Whether `/proc` numbers processes as this process does. In many containers, the sandbox keeps the `/proc` of an outer
/// PID namespace. The result does not survive a clone into another namespace.
pub fn has_own_numbers() -> bool {
    let status = std::fs::read("/proc/self/status").unwrap_or_default();
    let status = String::from_utf8_lossy(&status);
    let line = |name| status.lines().find_map(|line| line.strip_prefix(name));
    // The first line has one number for each namespace. Emulated kernels lack it.
    line("NSpid:")
        .or_else(|| line("Pid:"))
        .is_some_and(|numbers| numbers.trim().parse() == Ok(std::process::id()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_name_is_not_mistaken_for_other_fields() {
        let stat = |line: &str| Stat::new(line.into());
        assert_eq!(stat("7 (sleep) S 1 7").state(), Some('S'));
        assert_eq!(stat("7 (a) T 1) (b) R 1 7").state(), Some('R'));
        assert_eq!(stat("7 (a) S 3 4) (b) R 1 7").number(4), Some(1));
        assert_eq!(stat("7 (cut").state(), None);
        assert_eq!(stat("7 (cut)").state(), None);
        assert_eq!(stat("7 (cut) S 1").number::<i32>(6), None);
    }
}
