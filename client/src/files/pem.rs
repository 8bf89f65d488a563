//! Reads certificates and keys in PEM (RFC 7468). Every block is either read or reported.
//!
//! The parser of rustls skips a block whose BEGIN does not start a line, as after a byte-order mark
//! or in files that were joined without a newline. So this file finds the blocks, and rustls only
//! decodes them.

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

const DASHES: &str = "-----";
const BEGIN: &str = "-----BEGIN ";
const END: &str = "-----END ";

/// Returns all certificates, which are at least one.
pub fn certificates(pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, String> {
    let mut all = Vec::new();
    for block in blocks(pem)? {
        let line = block.line;
        match block.label.as_str() {
            "CERTIFICATE" | "X509 CERTIFICATE" => {
                let der = block.decode("CERTIFICATE").filter(|der: &CertificateDer| is_whole(der));
                all.push(der.ok_or_else(|| format!("line {line}: the certificate is damaged"))?);
            }
            label @ ("TRUSTED CERTIFICATE" | "PKCS7") => {
                return Err(format!(
                    "line {line}: a {label} block cannot be read; `openssl x509` or `openssl pkcs7 \
                     -print_certs` converts it"
                ));
            }
            _ => {}
        }
    }
    if all.is_empty() {
        return Err(
            "it has no PEM certificate (BEGIN CERTIFICATE); `openssl x509 -inform der` or \
                    `openssl pkcs12` converts other formats"
                .into(),
        );
    }
    Ok(all)
}

/// Returns the first private key.
pub fn private_key(pem: &[u8]) -> Result<PrivateKeyDer<'static>, String> {
    let blocks = blocks(pem)?;
    let is_key = |block: &&Block| {
        matches!(block.label.strip_suffix("PRIVATE KEY"), Some("" | "RSA " | "EC " | "ENCRYPTED "))
    };
    let Some(key) = blocks.iter().find(is_key) else {
        return Err("it has no PEM private key (BEGIN PRIVATE KEY)".into());
    };
    if key.label.starts_with("ENCRYPTED") || key.body.contains("Proc-Type:4,ENCRYPTED") {
        return Err("the key is encrypted: decrypt it with `openssl pkey`".into());
    }
    key.decode(&key.label).ok_or_else(|| format!("line {}: the key is damaged", key.line))
}

/// The text between a BEGIN and its END. It has no `Debug`, because it may be a key.
struct Block {
    /// The number of the line with the BEGIN, counted from 1.
    line: usize,
    label: String,
    /// The base64 text, without white space.
    body: String,
}

impl Block {
    /// The parser's error is dropped, because it may quote a key.
    fn decode<T: PemObject>(&self, label: &str) -> Option<T> {
        let text = format!("{BEGIN}{label}{DASHES}\n{}\n{END}{label}{DASHES}\n", self.body);
        T::from_pem_slice(text.as_bytes()).ok()
    }
}

/// Finds all blocks. Text between them is ignored, and so are blocks that are commented out.
fn blocks(pem: &[u8]) -> Result<Vec<Block>, String> {
    // Blocks are ASCII, so UTF-16 becomes readable without its NUL bytes. Unlike decoding the whole
    // file, that also works on joined files with different encodings.
    let bytes: Vec<u8> = pem.iter().copied().filter(|byte| *byte != 0).collect();
    let text = String::from_utf8_lossy(&bytes).replace("\r\n", "\n");
    let (mut all, mut open) = (Vec::new(), None::<Block>);
    for (line, mut rest) in (1..).zip(text.split(['\n', '\r'])) {
        while !rest.is_empty() {
            if let Some(block) = &mut open {
                let (body, marker) = rest.split_at(rest.find(DASHES).unwrap_or(rest.len()));
                block.body.extend(body.split_whitespace());
                if marker.is_empty() {
                    break;
                }
                let end = format!("{END}{}{DASHES}", block.label);
                rest = marker.strip_prefix(&end).ok_or_else(|| has_no_end(block))?;
                all.extend(open.take());
                continue;
            }
            // A byte-order mark of UTF-16 has become replacement characters.
            rest = rest.trim_start_matches(|c: char| c.is_whitespace() || !c.is_ascii());
            let Some((label, after)) =
                rest.strip_prefix(BEGIN).and_then(|it| it.split_once(DASHES))
            else {
                if is_stray_marker(rest) {
                    return Err(format!("line {line}: a PEM block has no intact BEGIN line"));
                }
                break;
            };
            (open, rest) = (Some(Block { line, label: label.into(), body: String::new() }), after);
        }
    }
    open.as_ref().map_or(Ok(all), |block| Err(has_no_end(block)))
}

fn has_no_end(block: &Block) -> String {
    format!("line {}: the PEM block is incomplete: it has no END line of its own", block.line)
}

/// Returns true for a line outside a block that was meant to begin or end one.
fn is_stray_marker(line: &str) -> bool {
    let words = line.trim_start_matches(|c: char| !c.is_alphanumeric());
    let is_marker = words.starts_with("BEGIN CERT") || words.starts_with("END CERT");
    !line.starts_with(['#', ';', '/'])
        && (is_marker || line.starts_with(BEGIN) || line.starts_with(END))
}

/// Returns true if a DER sequence has the length that it states. Base64 that has lost a line is
/// still valid, and rustls parses only the first certificate of a chain.
fn is_whole(der: &[u8]) -> bool {
    match der {
        [0x30, length @ 0..=0x7f, content @ ..] => content.len() == usize::from(*length),
        [0x30, form @ 0x81..=0x83, rest @ ..] => {
            rest.split_at_checked(usize::from(form & 0x7f)).is_some_and(|(length, content)| {
                content.len() == length.iter().fold(0, |sum, byte| sum << 8 | usize::from(*byte))
            })
        }
        _ => false,
    }
}
