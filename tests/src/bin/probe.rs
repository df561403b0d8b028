//! `campana-probe`: evaluates requests against core, one JSON object per line.
//!
//! Reads requests from standard input and writes one response per line, in order. An invalid line
//! gets an error response; only the end of the input stops the process.

use std::io::{self, BufRead as _, Write as _};

use campana_tests::probe;

fn main() -> io::Result<()> {
    let mut input = io::stdin().lock();
    let mut output = io::stdout().lock();
    let mut line = Vec::new();
    loop {
        line.clear();
        if input.read_until(b'\n', &mut line)? == 0 {
            return Ok(());
        }
        if line.iter().all(u8::is_ascii_whitespace) {
            continue;
        }
        let mut response = probe::respond(&line);
        response.push('\n');
        output.write_all(response.as_bytes())?;
        output.flush()?;
    }
}
