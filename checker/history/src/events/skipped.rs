//! Counts the lines that were skipped on request, for a remark.

#[derive(Debug, Default)]
pub struct Skipped {
    count: usize,
    first_line: usize,
}

impl Skipped {
    pub fn add(&mut self, line: usize) {
        if self.count == 0 {
            self.first_line = line;
        }
        self.count += 1;
    }

    pub fn remark(&self) -> Option<String> {
        let line = self.first_line;
        match self.count {
            0 => None,
            1 => Some(format!("1 line was skipped (line {line}).")),
            count => Some(format!(
                "{} lines were skipped (the first is line {line}).",
                crate::text::count(count)
            )),
        }
    }
}
