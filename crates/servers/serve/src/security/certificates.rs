//! The certificates of the servers.
//!
//! RULES       1. The certificate authority signs for one cluster only. So a server of another
//!                cluster is a stranger.
//!             2. A certificate is valid for a server's name (`n1`), and for the addresses at which
//!                clients find the server.

use std::io;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose,
};
use rustls::client::{Resumption, verify_server_name};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::server::{NoServerSessionStorage, ParsedCertificate, WebPkiClientVerifier};
use rustls::{
    ClientConfig, ClientConnection, Connection, RootCertStore, ServerConfig, ServerConnection,
    StreamOwned,
};
use splitbrain_core::NodeId;

use super::{in_file, write_secret};
use crate::Address;

/// The certificate of the authority, and its key.
const AUTHORITY: [&str; 2] = ["ca.pem", "ca.key"];

/// The files that the server `me` needs: the authority, its own certificate, its key.
pub(super) fn files(folder: &Path, me: NodeId) -> [PathBuf; 3] {
    [AUTHORITY[0].to_owned(), format!("{me}.pem"), format!("{me}.key")].map(|it| folder.join(it))
}

/// The settings for encrypted connections.
#[derive(Clone, Debug)]
pub(crate) struct Tls {
    server: Arc<ServerConfig>,
    client: Arc<ClientConfig>,
}

impl Tls {
    /// Reads the files of the server `me`.
    #[expect(
        deprecated,
        reason = "ring has no key exchange against quantum computers, but others compile for minutes"
    )]
    pub(super) fn read(folder: &Path, me: NodeId) -> io::Result<Self> {
        let [authority, own, key] = files(folder, me);
        let (roots, chain) = (roots(&authority)?, certificates(&own)?);
        if !is_of(&chain[0], me) {
            return Err(in_file(&own, format!("this certificate does not belong to {me}")));
        }
        let secret = PrivateKeyDer::from_pem_file(&key).map_err(|error| in_file(&key, error))?;
        let wrong = |error: rustls::Error| in_file(&own, error);
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        // Clients have no certificate, but whoever shows one must have it from this authority.
        let verifier =
            WebPkiClientVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(&provider))
                .allow_unauthenticated()
                .build()
                .map_err(|error| in_file(&authority, error))?;
        let mut server = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .map_err(wrong)?
            .with_client_cert_verifier(verifier)
            .with_single_cert(chain.clone(), secret.clone_key())
            .map_err(wrong)?;
        let mut client = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(wrong)?
            .with_root_certificates(roots)
            .with_client_auth_cert(chain, secret)
            .map_err(wrong)?;
        // A resumed session would outlive the certificate with which it began.
        server.session_storage = Arc::new(NoServerSessionStorage {});
        server.send_tls13_tickets = 0;
        client.resumption = Resumption::disabled();
        Ok(Self { server: Arc::new(server), client: Arc::new(client) })
    }

    /// An incoming connection.
    pub(crate) fn accept(&self) -> io::Result<Connection> {
        let connection = ServerConnection::new(Arc::clone(&self.server));
        connection.map(Connection::from).map_err(io::Error::other)
    }

    /// The settings for a connection to any server of the cluster.
    pub(crate) fn client(&self) -> Arc<ClientConfig> {
        Arc::clone(&self.client)
    }

    /// A connection to a peer, which must show its certificate.
    pub(crate) fn dial(&self, peer: NodeId) -> io::Result<Connection> {
        let connection = ClientConnection::new(Arc::clone(&self.client), name(peer));
        connection.map(Connection::from).map_err(io::Error::other)
    }
}

/// The settings of a client that trusts the authority in this file.
#[expect(deprecated, reason = "as in `Tls::read`")]
pub(crate) fn client_of(authority: &Path) -> io::Result<Arc<ClientConfig>> {
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let client =
        ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let client = client.map_err(io::Error::other)?.with_root_certificates(roots(authority)?);
    Ok(Arc::new(client.with_no_client_auth()))
}

/// Encrypts a blocking connection. The server's certificate must be valid for the address `at`.
pub(crate) fn encrypted(
    stream: TcpStream,
    client: Arc<ClientConfig>,
    at: &Address,
) -> io::Result<StreamOwned<ClientConnection, TcpStream>> {
    let name = ServerName::try_from(at.host()).map_err(io::Error::other)?;
    Ok(StreamOwned::new(ClientConnection::new(client, name).map_err(io::Error::other)?, stream))
}

fn certificates(file: &Path) -> io::Result<Vec<CertificateDer<'static>>> {
    let all = CertificateDer::pem_file_iter(file).and_then(Iterator::collect);
    let all: Vec<_> = all.map_err(|error| in_file(file, error))?;
    if all.is_empty() { Err(in_file(file, "there is no certificate")) } else { Ok(all) }
}

fn roots(authority: &Path) -> io::Result<Arc<RootCertStore>> {
    let mut roots = RootCertStore::empty();
    for certificate in certificates(authority)? {
        roots.add(certificate).map_err(|error| in_file(authority, error))?;
    }
    Ok(Arc::new(roots))
}

/// Whether a certificate has the name of this server. The handshake has checked the rest.
pub(crate) fn is_of(certificate: &CertificateDer<'_>, node: NodeId) -> bool {
    ParsedCertificate::try_from(certificate)
        .is_ok_and(|parsed| verify_server_name(&parsed, &name(node)).is_ok())
}

fn name(node: NodeId) -> ServerName<'static> {
    ServerName::try_from(node.to_string()).expect("n1 could be the name of a host")
}

/// Makes certificates for these servers. The first call also makes the cluster's authority. Clients
/// find the servers at their addresses and at these further names. Returns the new files.
///
/// # Errors
/// When a name is wrong, or a file cannot be read or written.
pub fn make_certificates(
    folder: &Path,
    servers: &[(NodeId, Address)],
    hosts: &[String],
) -> io::Result<Vec<PathBuf>> {
    let [certificate, key] = AUTHORITY.map(|file| folder.join(file));
    let mut made = Vec::new();
    let signer = match (certificate.exists(), key.exists()) {
        (true, false) => {
            return Err(in_file(
                &key,
                "the file is missing, and is required to sign new certificates",
            ));
        }
        (_, true) => {
            let text = std::fs::read_to_string(&key).map_err(|error| in_file(&key, error))?;
            KeyPair::from_pem(&text).map_err(|error| in_file(&key, error))?
        }
        (false, false) => KeyPair::generate().map_err(io::Error::other)?,
    };
    if !certificate.exists() {
        let signed = authority(&signer).self_signed(&signer).map_err(io::Error::other)?;
        write_secret(&key, &signer.serialize_pem())?;
        write_secret(&certificate, &signed.pem())?;
        made.extend([certificate, key]);
    }
    let issuer = Issuer::new(authority(&signer), signer);
    for (node, address) in servers {
        let own = [node.to_string(), address.host(), "localhost".into()];
        let names = [&own[..], hosts].concat();
        // With such a name, the server could speak for another one.
        let is_other = |name: &&String| {
            let name = name.trim_end_matches('.').to_ascii_lowercase();
            name.parse::<NodeId>().is_ok_and(|other| other != *node)
        };
        if let Some(host) = names.iter().find(is_other) {
            return Err(io::Error::other(format!("{host:?} is the name of a server, not a host")));
        }
        let secret = KeyPair::generate().map_err(io::Error::other)?;
        let signed = server(*node, names).and_then(|it| it.signed_by(&secret, &issuer));
        let signed = signed.map_err(io::Error::other)?;
        let [_, certificate, key] = files(folder, *node);
        write_secret(&key, &secret.serialize_pem())?;
        write_secret(&certificate, &signed.pem())?;
        made.extend([certificate, key]);
    }
    Ok(made)
}

/// The contents of the authority's own certificate. They depend only on the key, so that the
/// authority can sign further certificates later.
fn authority(key: &KeyPair) -> CertificateParams {
    let mut authority = CertificateParams::default();
    let id = hex::encode(&authority.key_identifier(key)[..4]);
    authority.distinguished_name = named(&format!("splitbrain cluster {id}"));
    authority.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    authority.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    authority
}

fn server(node: NodeId, names: Vec<String>) -> Result<CertificateParams, rcgen::Error> {
    let mut server = CertificateParams::new(names)?;
    server.distinguished_name = named(&node.to_string());
    server.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    server.extended_key_usages =
        vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    server.use_authority_key_identifier_extension = true;
    Ok(server)
}

fn named(name: &str) -> DistinguishedName {
    let mut names = DistinguishedName::new();
    names.push(DnType::CommonName, name);
    names
}
