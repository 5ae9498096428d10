//! RSA encryption with OAEP and SHA-1 (RFC 8017, section 7.1.1), in which MySQL expects a password on a
//! connection without TLS. The `rsa` crate would add key generation and constant-time arithmetic to the build,
//! which encryption with a public key does not need.

use num_bigint::BigUint;
use rustls::pki_types::SubjectPublicKeyInfoDer;
use rustls::pki_types::pem::PemObject;
use sha1::{Digest, Sha1};

const HASH_BYTES: usize = 20;
/// Limits of the server's key, which bound the time of an encryption.
const MODULUS_BITS_MAX: u64 = 16_384;
const EXPONENT_BITS_MAX: u64 = 64;

/// Encrypts a message with a public key in PEM format. `None` if the key is invalid or too short.
pub fn encrypt(pem: &[u8], message: &[u8], seed: [u8; HASH_BYTES]) -> Option<Vec<u8>> {
    let (modulus, exponent) = parse_key(pem)?;
    if modulus.bits() > MODULUS_BITS_MAX || exponent.bits() > EXPONENT_BITS_MAX {
        return None;
    }
    let length = usize::try_from(modulus.bits().div_ceil(8)).ok()?;
    let zeros = vec![0; length.checked_sub(message.len() + 2 * HASH_BYTES + 2)?];
    let block = masked(
        &[Sha1::digest([]).as_slice(), &zeros, &[1], message].concat(),
        &seed,
    );
    let padded = BigUint::from_bytes_be(&[masked(&seed, &block), block].concat());
    let encrypted = padded.modpow(&exponent, &modulus).to_bytes_be();
    Some([vec![0; length - encrypted.len()], encrypted].concat())
}

/// The modulus and the exponent.
fn parse_key(pem: &[u8]) -> Option<(BigUint, BigUint)> {
    let info = SubjectPublicKeyInfoDer::from_pem_slice(pem).ok()?;
    let key = yasna::parse_der(&info, |info| {
        info.read_sequence(|fields| {
            let _algorithm = fields.next().read_der()?;
            Ok(fields.next().read_bitvec_bytes()?.0)
        })
    });
    let numbers = yasna::parse_der(&key.ok()?, |key| {
        key.read_sequence(|fields| {
            Ok((
                fields.next().read_bigint_bytes()?.0,
                fields.next().read_bigint_bytes()?.0,
            ))
        })
    });
    let (modulus, exponent) = numbers.ok()?;
    Some((
        BigUint::from_bytes_be(&modulus),
        BigUint::from_bytes_be(&exponent),
    ))
}

/// Combines bytes with the mask that MGF1 generates from a seed.
fn masked(bytes: &[u8], seed: &[u8]) -> Vec<u8> {
    let hash = |counter: u32| {
        Sha1::new()
            .chain_update(seed)
            .chain_update(counter.to_be_bytes())
            .finalize()
    };
    let mask = (0..).flat_map(hash);
    bytes.iter().zip(mask).map(|(byte, mask)| byte ^ mask).collect()
}
