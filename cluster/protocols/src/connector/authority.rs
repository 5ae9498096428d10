//! A throwaway certificate authority for one run. Its key exists only in memory.
//!
//! The certificates are valid from 1975 to 4096, so clock faults do not invalidate them.

use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer,
    KeyPair, KeyUsagePurpose,
};
use std::io;

/// A certificate with its private key, both in PEM format.
#[derive(Clone)]
pub struct Identity {
    /// The certificate, optionally followed by intermediate certificates.
    pub certificate: String,
    /// The unencrypted private key.
    pub key: String,
}

/// A certificate authority with a new key.
pub struct Authority {
    /// The CA's certificate in PEM format.
    pub certificate: String,
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    /// Generates a key and a self-signed certificate.
    ///
    /// # Errors
    /// If the system has no source of randomness.
    pub fn generate() -> io::Result<Authority> {
        let mut parameters = CertificateParams::default();
        parameters.distinguished_name = subject(Some("harness test CA"));
        parameters.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        parameters.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        let key = KeyPair::generate().map_err(io::Error::other)?;
        Ok(Authority {
            certificate: parameters.self_signed(&key).map_err(io::Error::other)?.pem(),
            issuer: Issuer::new(parameters, key),
        })
    }

    /// Issues a certificate for these host names and IP addresses. It is valid for servers and for clients,
    /// because nodes also connect to each other. The first name is the common name. A certificate without
    /// names has no common name, as etcd's JSON gateway demands of its clients.
    ///
    /// # Errors
    /// If a name is not ASCII.
    pub fn issue(&self, names: &[String]) -> io::Result<Identity> {
        let mut parameters = CertificateParams::new(names).map_err(io::Error::other)?;
        parameters.distinguished_name = subject(names.first().map(String::as_str));
        parameters.use_authority_key_identifier_extension = true;
        parameters.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        parameters.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ServerAuth,
            ExtendedKeyUsagePurpose::ClientAuth,
        ];
        let key = KeyPair::generate().map_err(io::Error::other)?;
        Ok(Identity {
            certificate: parameters
                .signed_by(&key, &self.issuer)
                .map_err(io::Error::other)?
                .pem(),
            key: key.serialize_pem(),
        })
    }
}

fn subject(common_name: Option<&str>) -> DistinguishedName {
    let mut subject = DistinguishedName::new();
    subject.push(DnType::OrganizationName, "harness");
    if let Some(name) = common_name {
        subject.push(DnType::CommonName, name);
    }
    subject
}
