//! A user's file whose lines are the values of a load.

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::{LINE_BYTES_MAX, SizeRange};

const FILE_BYTES_MAX: u64 = 64 << 20;
/// A smaller file repeats within a batch of the client library.
const DISTINCT_BYTES_MIN: usize = 64 << 10;

/// A file whose lines are the values, and the sizes of its lines. Serialized as the file's path.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(into = "PathBuf", from = "PathBuf")]
pub struct PayloadFile {
    path: PathBuf,
    sizes: SizeRange,
    bytes: usize,
    lines: usize,
    is_text: bool,
}

impl PayloadFile {
    pub fn read(path: PathBuf) -> Result<Self, String> {
        let lines = read_lines(&path).map_err(|error| error.to_string())?;
        Ok(Self::of(path, &lines))
    }

    fn of(path: PathBuf, lines: &[Vec<u8>]) -> Self {
        let lens = || lines.iter().map(Vec::len);
        let [low, high] = [lens().min(), lens().max()].map(|len| len.unwrap_or(0) as u32);
        let is_text = !lines.iter().any(|line| line.contains(&0));
        Self {
            path,
            sizes: SizeRange { low, high },
            bytes: lens().sum(),
            lines: lines.len(),
            is_text,
        }
    }

    pub(super) fn sizes(&self) -> SizeRange {
        self.sizes
    }

    pub(super) fn mean_bytes(&self) -> f64 {
        self.bytes as f64 / self.lines.max(1) as f64
    }

    pub(super) fn lines(&self) -> io::Result<Vec<Vec<u8>>> {
        read_lines(&self.path)
    }

    /// Names the values, with their mean size: "lines of events.jsonl (512 bytes)".
    pub fn label(&self) -> String {
        let name = self.path.file_name().unwrap_or_default().to_string_lossy();
        match self.sizes.high as usize {
            LINE_BYTES_MAX => format!("lines of {name}, cut at {LINE_BYTES_MAX} bytes"),
            _ => format!("lines of {name} ({:.0} bytes)", self.mean_bytes()),
        }
    }

    /// Says why these values may not compress as the user's records do.
    pub fn caveat(&self) -> Option<&'static str> {
        if !self.is_text {
            Some("it is not text: if it is compressed, unpack it first")
        } else if self.bytes < DISTINCT_BYTES_MIN {
            Some("it repeats within a batch, and so compresses too well: give at least 64 KiB")
        } else {
            None
        }
    }
}

impl From<PayloadFile> for PathBuf {
    fn from(lines: PayloadFile) -> PathBuf {
        lines.path
    }
}

impl From<PathBuf> for PayloadFile {
    /// Reads the settings of an earlier result. Its payload file may no longer exist.
    fn from(path: PathBuf) -> Self {
        let lines = read_lines(&path).unwrap_or_default();
        Self::of(path, &lines)
    }
}

fn read_lines(path: &Path) -> io::Result<Vec<Vec<u8>>> {
    let why = |error: io::Error| {
        io::Error::new(error.kind(), format!("--payload-file {}: {error}", path.display()))
    };
    let mut bytes = Vec::new();
    File::open(path).and_then(|it| it.take(FILE_BYTES_MAX).read_to_end(&mut bytes)).map_err(why)?;
    // As for `ringlog produce`, only a file with a byte-order mark is decoded.
    if encoding_rs::Encoding::for_bom(&bytes).is_some() {
        let text =
            ringlog_client::internals::files::decode(&bytes, (bytes.len() as u64) < FILE_BYTES_MAX);
        bytes = text.map_err(|error| why(io::Error::other(error)))?.into_bytes();
    }
    let lines = bytes.strip_suffix(b"\n").unwrap_or(&bytes).split(|byte| *byte == b'\n');
    let lines = lines.map(|line| line.strip_suffix(b"\r").unwrap_or(line));
    let lines = Vec::from_iter(lines.map(|line| line[..line.len().min(LINE_BYTES_MAX)].to_vec()));
    let has_cr = |line| str::from_utf8(line).is_ok_and(|text| text.contains('\r'));
    if !bytes.contains(&b'\n') && lines.iter().any(|line| has_cr(line)) {
        return Err(why(io::Error::other("its lines end in CR alone: convert them to LF")));
    }
    if lines.iter().all(Vec::is_empty) {
        let is_pipe = fs::metadata(path).is_ok_and(|it| it.file_type().is_fifo());
        return Err(why(io::Error::other(if is_pipe {
            "each row reads it again, so save the pipe to a file"
        } else {
            "the file has no lines"
        })));
    }
    Ok(lines)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_is_never_misread_in_silence() {
        let dir = tempfile::tempdir().unwrap();
        let file = |bytes: &[u8]| {
            fs::write(dir.path().join("sample"), bytes).unwrap();
            PayloadFile::read(dir.path().join("sample")).unwrap()
        };
        assert_eq!(file(b"\xff\xfea\0\n\0b\0").lines().unwrap(), [b"a", b"b"]);
        assert_eq!(file(b"a\n\xe4").lines().unwrap(), [b"a", b"\xe4"]);
        assert_eq!(file(b"a\r\nb\nc\r\n").lines().unwrap(), [b"a", b"b", b"c"]);
        fs::write(dir.path().join("malformed"), b"\xef\xbb\xbfa\n\xe4").unwrap();
        assert!(PayloadFile::read(dir.path().join("malformed")).unwrap_err().contains("line 2"));
        let caveat = |bytes: &[u8]| file(bytes).caveat().unwrap_or("none");
        assert!(caveat(b"\x1f\x8b\x08\0").contains("unpack it"));
        for (lines, wanted) in [(50, "too well"), (20_000, "none")] {
            assert!(caveat(&b"line\n".repeat(lines)).contains(wanted), "{lines}");
        }
        let (reader, _) = io::pipe().unwrap();
        let pipe = format!("/proc/self/fd/{}", std::os::fd::AsRawFd::as_raw_fd(&reader));
        assert!(PayloadFile::read(pipe.into()).unwrap_err().contains("save the pipe"));
    }
}
