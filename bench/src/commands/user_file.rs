//! Reads the small text files that users write: a load, a question or a workload.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use toml::Table;

use super::sweep::{Setting, expand};
use crate::harness::workload::Load;

const BYTES_MAX: u64 = 1 << 20;

pub fn text(path: &Path) -> Result<String, String> {
    let (file, mut bytes) = (File::open(path).map(|file| file.take(BYTES_MAX + 1)), Vec::new());
    file.and_then(|mut file| file.read_to_end(&mut bytes)).map_err(|error| error.to_string())?;
    if bytes.len() as u64 > BYTES_MAX {
        return Err("it has more than 1 MiB, so it is another kind of file".into());
    }
    let text = ringlog_client::internals::files::text(&bytes).map_err(|why| why.to_string())?;
    Ok(text.to_string())
}

/// Keeps a file's control characters out of the terminal.
pub fn printable(message: String) -> String {
    message.replace(|it: char| it.is_control() && it != '\n', "?")
}

/// The flags in a load file. The path of its payload file counts from its own directory.
pub fn load(path: &Path) -> Result<Vec<Setting>, String> {
    let read = || {
        let table: Table = toml::from_str(&text(path)?).map_err(|error| error.to_string())?;
        if let Some(name) = table.keys().find(|name| !Load::has_flag(name) || *name == "load") {
            return Err(format!("'{name}' is no key of a load; there are {}", Load::keys()));
        }
        let mut settings = Setting::of_table(&table)?;
        if settings.is_empty() {
            return Err("it is empty; give it flags such as rate = \"20MB/s\"".to_string());
        }
        for Setting { name, values } in &mut settings {
            for value in values.iter_mut().filter(|_| name == "payload-file") {
                *value = path.parent().unwrap_or(path).join(&*value).display().to_string();
            }
        }
        expand(&settings)?.iter().try_for_each(|variant| Load::parse(variant.words()).map(drop))?;
        Ok(settings)
    };
    read().map_err(|why| printable(format!("--load {}: {}", path.display(), why.trim_end())))
}
