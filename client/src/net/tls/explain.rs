//! Turns the errors of rustls into messages that name the cause and the cure.

use rustls::{AlertDescription as Alert, CertificateError, Error};

pub(super) fn explain(error: &Error) -> String {
    // rustls passes these two on from webpki as opaque values.
    let is_opaque = |name: &str| format!("{error:?}").contains(name);
    let text = match error {
        _ if is_opaque("UnsupportedCertVersion") => {
            "the certificate has X.509 version 1. Issue one of version 3: `openssl x509 -req` does \
             so if it is given an extension, such as subjectAltName"
        }
        _ if is_opaque("CaUsedAsEndEntity") => {
            "the server presents a CA's certificate as its own. Issue it one with \
             basicConstraints=CA:FALSE"
        }
        Error::InvalidCertificate(
            CertificateError::UnknownIssuer | CertificateError::BadSignature,
        ) => "the server's certificate is not signed by a trusted CA. Name the CA that issued it",
        Error::InvalidCertificate(
            CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. },
        ) => {
            "the server's certificate or its CA has a key on an unsupported curve, or with \
             explicit curve parameters. Use P-256 or P-384, and `-pkeyopt ec_param_enc:named_curve`"
        }
        Error::InvalidCertificate(cause) => {
            // The cause quotes the certificate's names, which the peer has chosen.
            let cause = cause.to_string().replace(char::is_control, "?");
            return format!("the server's certificate is refused: {cause}");
        }
        Error::InconsistentKeys(_) => "the key does not belong to the certificate",
        Error::AlertReceived(Alert::CertificateRequired) => {
            "the server requires a client certificate"
        }
        Error::AlertReceived(
            alert @ (Alert::BadCertificate
            | Alert::CertificateExpired
            | Alert::CertificateUnknown
            | Alert::DecryptError
            | Alert::UnknownCA
            | Alert::UnsupportedCertificate),
        ) => {
            return format!(
                "the server refuses the client certificate ({alert:?}). It must be valid now, and \
                 signed by the server's --tls-client-ca; the server's log has the cause"
            );
        }
        Error::InvalidMessage(_) => {
            "the server does not answer in TLS. Connect without TLS, or start it with --tls-cert"
        }
        _ => return format!("TLS: {error}"),
    };
    text.to_owned()
}
