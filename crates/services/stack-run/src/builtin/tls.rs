//! The server side of a TLS connection to a stub.
//!
//! TLS ends right next to the caller, before the packets enter the network. Decoders and faults
//! therefore see plaintext. As a consequence, the handshake takes no time and gets no faults.

use std::io::{Read, Write};

use rustls::{AlertDescription, ServerConnection};

use super::certificates::Certificates;

/// The first byte of a handshake record.
const HANDSHAKE: u8 = 22;

pub(super) struct Session {
    tls: ServerConnection,
    /// Whether the caller has finished sending.
    pub(super) is_half_closed: bool,
}

/// Whether these bytes start with a handshake record, including its major version.
pub(super) fn is_handshake(bytes: &[u8]) -> bool {
    bytes.starts_with(&[HANDSHAKE, 3])
}

impl Session {
    /// Returns `None` unless the connection's first bytes start a handshake.
    pub(super) fn detect(certificates: &Certificates, bytes: &[u8]) -> Option<Self> {
        bytes.first().filter(|it| **it == HANDSHAKE)?;
        Self::new(certificates)
    }

    pub(super) fn new(certificates: &Certificates) -> Option<Self> {
        let mut connection = ServerConnection::new(certificates.server.clone()).ok()?;
        connection.set_buffer_limit(None);
        Some(Self { tls: connection, is_half_closed: false })
    }

    pub(super) fn decrypt(&mut self, mut bytes: &[u8]) -> Result<Vec<u8>, String> {
        let mut plaintext = Vec::new();
        while !bytes.is_empty() && self.tls.read_tls(&mut bytes).map_err(|it| it.to_string())? > 0 {
            self.tls.process_new_packets().map_err(|why| self.explain(&why))?;
            // This ends with `WouldBlock` once it has read everything that has arrived.
            _ = self.tls.reader().read_to_end(&mut plaintext);
        }
        Ok(plaintext)
    }

    pub(super) fn encrypt(&mut self, plaintext: &[u8]) -> Vec<u8> {
        self.tls.writer().write_all(plaintext).expect("the buffer has no limit");
        self.take_output()
    }

    pub(super) fn close(&mut self) -> Vec<u8> {
        self.tls.send_close_notify();
        self.take_output()
    }

    /// The bytes to send to the caller.
    pub(super) fn take_output(&mut self) -> Vec<u8> {
        let mut bytes = Vec::new();
        while self.tls.wants_write() && self.tls.write_tls(&mut bytes).is_ok() {}
        bytes
    }

    fn explain(&self, error: &rustls::Error) -> String {
        use AlertDescription::{BadCertificate, CertificateUnknown, UnknownCA};
        let name = self.tls.server_name().unwrap_or("a stub");
        match error {
            rustls::Error::AlertReceived(UnknownCA | BadCertificate | CertificateUnknown) => {
                format!(
                    "it rejected the certificate for {name}. Configure it to trust the CA file in $SPLITBRAIN_CA_FILE"
                )
            }
            _ => format!(
                "its TLS connection to {name} failed ({error}). Stubs need TLS 1.3 and HTTP/1.1"
            ),
        }
    }
}
