//! Prints Mozilla's root certificates as PEM, for the container image. The lock file selects their
//! version, so the image does not depend on the build host.

use std::io::{self, Write};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use webpki_root_certs::TLS_SERVER_ROOT_CERTS;

/// The bytes whose base64 form fills a line of PEM, which has 64 characters.
const LINE_BYTES: usize = 48;

fn main() -> io::Result<()> {
    write_bundle(&mut io::stdout().lock())
}

fn write_bundle(output: &mut impl Write) -> io::Result<()> {
    for certificate in TLS_SERVER_ROOT_CERTS {
        writeln!(output, "-----BEGIN CERTIFICATE-----")?;
        for line in certificate.chunks(LINE_BYTES) {
            writeln!(output, "{}", STANDARD.encode(line))?;
        }
        writeln!(output, "-----END CERTIFICATE-----")?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use rustls::pki_types::{CertificateDer, pem::PemObject as _};

    use super::*;

    #[test]
    fn a_tls_client_reads_every_root_back() {
        let mut bundle = Vec::new();
        write_bundle(&mut bundle).expect("a vector takes any write");
        let read: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&bundle).collect();
        assert_eq!(read.expect("valid PEM"), TLS_SERVER_ROOT_CERTS);
    }
}
