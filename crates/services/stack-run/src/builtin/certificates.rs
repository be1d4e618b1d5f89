//! The stubs' certificates, and a TLS configuration that uses no randomness.
//!
//! Programs see the handshake, so it must have the same bytes in every replay. All keys are
//! therefore constants and protect nothing. That is safe only because the root certificate is
//! trusted by simulated machines alone, which cannot reach a real network.

use std::sync::{Arc, LazyLock};

use anyhow::Result;
use p256::ecdsa::{self, signature::Signer as _};
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer};
use rcgen::{ExtendedKeyUsagePurpose, KeyUsagePurpose};
use rustls::crypto::{ActiveKeyExchange, CryptoProvider, SharedSecret, SupportedKxGroup};
use rustls::sign::{CertifiedKey, Signer, SigningKey, SingleCertAndKey};
use rustls::{NamedGroup, PeerMisbehaved, ServerConfig, SignatureScheme};
use splitbrain_machine::wire;
use splitbrain_stack_model::config::System;

const SCHEME: SignatureScheme = SignatureScheme::ECDSA_NISTP256_SHA256;
/// Every TLS 1.3 client must support this group.
const GROUP: NamedGroup = NamedGroup::secp256r1;

pub struct Certificates {
    /// The root certificate in PEM format.
    pub root: String,
    pub(super) server: Arc<ServerConfig>,
}

#[derive(Clone, Debug)]
struct FixedKey {
    secret: ecdsa::SigningKey,
    public: Box<[u8]>,
}

#[derive(Debug)]
struct FixedRandom;

#[derive(Debug)]
struct FixedKeyExchange;

impl Certificates {
    /// Returns `None` if no stub has a hostname or serves mail.
    pub fn new(system: &System) -> Result<Option<Self>> {
        let mut names = Vec::from_iter(system.stubs().flat_map(|it| it.1.hostnames.clone()));
        // Many mail libraries use STARTTLS whenever it is offered, however they reached the server.
        for (host, _) in system.stubs().filter(|it| it.1.is_mail) {
            names.extend([system.name(host).into(), wire::address(host.0.try_into()?).to_string()]);
        }
        if names.is_empty() {
            return Ok(None);
        }
        let (root_key, key) = (FixedKey::new(1), FixedKey::new(2));
        let mut root = parameters("splitbrain simulation root", Vec::new())?;
        root.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        root.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        let mut leaf = parameters("splitbrain stub", names)?;
        leaf.is_ca = IsCa::ExplicitNoCa;
        leaf.use_authority_key_identifier_extension = true;
        leaf.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        let leaf = leaf.signed_by(&key, &Issuer::from_params(&root, &root_key))?;
        #[expect(deprecated, reason = "a stub has no use for post-quantum key exchange")]
        let provider = CryptoProvider {
            kx_groups: vec![&FixedKeyExchange],
            secure_random: &FixedRandom,
            ..rustls::crypto::ring::default_provider()
        };
        let identity = CertifiedKey::new(vec![leaf.der().clone()], Arc::new(key));
        let mut server = ServerConfig::builder_with_provider(provider.into())
            .with_protocol_versions(&[&rustls::version::TLS13])?
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(SingleCertAndKey::from(identity)));
        server.alpn_protocols = vec![b"http/1.1".into()];
        // A resumed session would carry state from one run to another.
        server.send_tls13_tickets = 0;
        Ok(Some(Self { root: root.self_signed(&root_key)?.pem(), server: server.into() }))
    }
}

/// The validity period covers every date that can be simulated.
fn parameters(name: &str, hostnames: Vec<String>) -> Result<CertificateParams> {
    let mut parameters = CertificateParams::new(hostnames)?;
    parameters.distinguished_name.push(DnType::CommonName, name);
    parameters.not_before = rcgen::date_time_ymd(1970, 1, 1);
    parameters.not_after = rcgen::date_time_ymd(2200, 1, 1);
    Ok(parameters)
}

impl FixedKey {
    fn new(byte: u8) -> Self {
        let secret = ecdsa::SigningKey::from_slice(&[byte; 32]).expect("the key is in range");
        Self { public: secret.verifying_key().to_sec1_point(false).as_bytes().into(), secret }
    }

    /// The signature depends only on the key and the message (RFC 6979).
    fn signature(&self, message: &[u8]) -> Option<Vec<u8>> {
        let signature: ecdsa::DerSignature = self.secret.try_sign(message).ok()?;
        Some(signature.as_bytes().into())
    }
}

impl rcgen::PublicKeyData for FixedKey {
    fn der_bytes(&self) -> &[u8] {
        &self.public
    }

    fn algorithm(&self) -> &'static rcgen::SignatureAlgorithm {
        &rcgen::PKCS_ECDSA_P256_SHA256
    }
}

impl rcgen::SigningKey for FixedKey {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rcgen::Error> {
        self.signature(message).ok_or(rcgen::Error::RemoteKeyError)
    }
}

impl SigningKey for FixedKey {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        offered.contains(&SCHEME).then(|| Box::new(self.clone()) as _)
    }

    fn algorithm(&self) -> rustls::SignatureAlgorithm {
        rustls::SignatureAlgorithm::ECDSA
    }
}

impl Signer for FixedKey {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rustls::Error> {
        self.signature(message).ok_or_else(|| rustls::Error::General("signing failed".into()))
    }

    fn scheme(&self) -> SignatureScheme {
        SCHEME
    }
}

impl rustls::crypto::SecureRandom for FixedRandom {
    fn fill(&self, bytes: &mut [u8]) -> Result<(), rustls::crypto::GetRandomFailed> {
        bytes.fill(4);
        Ok(())
    }
}

impl SupportedKxGroup for FixedKeyExchange {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, rustls::Error> {
        static KEY: LazyLock<FixedKey> = LazyLock::new(|| FixedKey::new(3));
        Ok(Box::new(KEY.clone()))
    }

    fn name(&self) -> NamedGroup {
        GROUP
    }
}

impl ActiveKeyExchange for FixedKey {
    fn complete(self: Box<Self>, peer: &[u8]) -> Result<SharedSecret, rustls::Error> {
        let peer =
            p256::PublicKey::from_sec1_bytes(peer).map_err(|_| PeerMisbehaved::InvalidKeyShare)?;
        let shared = p256::ecdh::diffie_hellman(self.secret.as_nonzero_scalar(), peer.as_affine());
        Ok(shared.raw_secret_bytes()[..].into())
    }

    fn pub_key(&self) -> &[u8] {
        &self.public
    }

    fn group(&self) -> NamedGroup {
        GROUP
    }
}
