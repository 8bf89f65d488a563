//! Reads certificates and keys in PEM (RFC 7468) with the parser of rustls.

use rustls::CertificateError::BadEncoding;
use rustls::pki_types::pem::{Error, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::ParsedCertificate;

const CONVERSION: &str =
    "`openssl x509`, `openssl pkcs7` and `openssl pkcs12` convert other formats";

/// Returns all certificates, which are at least one.
pub fn certificates(pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, String> {
    let text = trimmed_lines(pem)?;
    let all = CertificateDer::pem_slice_iter(text.as_bytes()).collect::<Result<Vec<_>, _>>();
    let all = all.map_err(explain)?;
    // The parser skips a block whose BEGIN line is lost, or has a label that it does not know.
    if text.lines().filter(|line| ends_certificate(line)).count() > all.len() {
        return Err(format!("a PEM block has no intact BEGIN CERTIFICATE line; {CONVERSION}"));
    }
    if all.is_empty() {
        return Err(format!("it has no PEM certificate (BEGIN CERTIFICATE); {CONVERSION}"));
    }
    // Base64 that has lost a line is still valid, and rustls itself parses only the first
    // certificate of a chain.
    for (number, der) in (1..).zip(&all) {
        if let Err(rustls::Error::InvalidCertificate(BadEncoding)) =
            ParsedCertificate::try_from(der)
        {
            return Err(format!("a PEM block is damaged: that of certificate {number}"));
        }
    }
    Ok(all)
}

/// Refuses a certificate whose key has its curve's parameters in place of the name. RFC 5480
/// forbids that, and rustls would only say that the private key belongs to another certificate.
pub fn check_curve(certificate: &CertificateDer<'_>) -> Result<(), String> {
    /// The algorithm id-ecPublicKey in DER, and then the tag of a SEQUENCE.
    const EXPLICIT_CURVE: [u8; 10] = [6, 7, 0x2a, 0x86, 0x48, 0xce, 0x3d, 2, 1, 0x30];
    let key = ParsedCertificate::try_from(certificate).map(|it| it.subject_public_key_info());
    if key.is_ok_and(|key| key.windows(EXPLICIT_CURVE.len()).any(|it| it == EXPLICIT_CURVE)) {
        return Err(
            "its key has explicit curve parameters, and TLS needs a named curve: make the \
                    key and the certificate again with `-pkeyopt ec_param_enc:named_curve`"
                .into(),
        );
    }
    Ok(())
}

/// Returns the first private key.
pub fn private_key(pem: &[u8]) -> Result<PrivateKeyDer<'static>, String> {
    PrivateKeyDer::from_pem_slice(trimmed_lines(pem)?.as_bytes()).map_err(|error| match error {
        Error::MissingSectionEnd { .. } => explain(error),
        _ => "it has no intact PEM private key (BEGIN PRIVATE KEY); if the key is encrypted, \
              decrypt it with `openssl pkey`"
            .into(),
    })
}

/// Returns the text with each BEGIN at the start of a line, where the parser expects it. Files may
/// be indented, or joined without a newline or with their byte-order marks.
fn trimmed_lines(pem: &[u8]) -> Result<String, String> {
    let text = super::text(pem).map_err(|error| format!("{error}; {CONVERSION}"))?;
    let text = text.replace('\u{feff}', "\n").replace("----------BEGIN", "-----\n-----BEGIN");
    Ok(text.split(['\r', '\n']).flat_map(|line| [line.trim(), "\n"]).collect())
}

/// Returns true for the END line of a block with certificates, unless it is commented out.
fn ends_certificate(line: &str) -> bool {
    let words = line.trim_matches(|c: char| !c.is_alphanumeric());
    !line.starts_with(['#', ';', '/'])
        && words.starts_with("END ")
        && (words.ends_with("CERTIFICATE") || words.ends_with("PKCS7"))
}

/// The parser's own message is not used, because it may quote a key.
fn explain(error: Error) -> String {
    match error {
        Error::MissingSectionEnd { .. } => "a PEM block is incomplete: it has no END line".into(),
        _ => "a PEM block is damaged".into(),
    }
}
