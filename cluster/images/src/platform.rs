//! The operating system and CPU architecture of an image.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::{ImageError, error::Problem};
use history::text::visible;

/// An operating system and CPU architecture, such as `linux/amd64` or `linux/arm/v7`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Platform {
    /// Usually `linux`.
    pub os: String,
    /// The architecture in OCI naming: `amd64`, `arm64`.
    pub architecture: String,
    /// The CPU variant, such as `v7`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub variant: Option<String>,
}

impl Platform {
    /// Linux on this machine's architecture.
    pub fn of_machine() -> Platform {
        Platform {
            os: "linux".to_owned(),
            architecture: architecture(std::env::consts::ARCH).to_owned(),
            variant: None,
        }
    }

    /// The error for an image that was built for another platform.
    pub(crate) fn mismatch(&self, actual: &Platform) -> Problem {
        let actual = visible(&actual.to_string(), 100);
        Problem::Other(format!(
            "the image is for {actual}, not for {self}; build or pull it for {self}"
        ))
    }

    /// Whether an image for `offered` is suitable. A missing variant matches any variant.
    pub(crate) fn accepts(&self, offered: &Platform) -> bool {
        let variants = self.variant.as_deref().zip(offered.variant.as_deref());
        self.os == offered.os
            && architecture(&self.architecture) == architecture(&offered.architecture)
            && variants.is_none_or(|(wanted, offered)| wanted == offered)
    }
}

/// Maps the architecture names of `uname` and Rust to OCI names.
fn architecture(name: &str) -> &str {
    match name {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        "x86" | "i686" => "386",
        "powerpc64" => "ppc64le",
        "loongarch64" => "loong64",
        other => other,
    }
}

impl FromStr for Platform {
    type Err = ImageError;

    /// Reads `linux/arm64`, `linux/arm/v7`, or an architecture alone.
    fn from_str(text: &str) -> Result<Platform, ImageError> {
        let parts: Vec<&str> = text.split('/').collect();
        let (os, name, variant) = match parts[..] {
            [name] => ("linux", name, None),
            [os, name] => (os, name, None),
            [os, name, variant] => (os, name, Some(variant)),
            _ => ("", "", None),
        };
        let plain =
            |part: &str| !part.is_empty() && part.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_');
        if !(plain(os) && plain(name) && variant.is_none_or(plain)) {
            return Err(Problem::other("a platform looks like `linux/arm64`").of(text));
        }
        Ok(Platform {
            os: os.to_owned(),
            architecture: architecture(name).to_owned(),
            variant: variant.map(str::to_owned),
        })
    }
}

impl fmt::Display for Platform {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        write!(f, "{}/{}", self.os, self.architecture)?;
        match &self.variant {
            Some(variant) => write!(f, "/{variant}"),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn platforms_are_read_and_written_as_docker_does() {
        for (text, written) in [
            ("linux/amd64", "linux/amd64"),
            ("x86_64", "linux/amd64"),
            ("linux/arm/v7", "linux/arm/v7"),
        ] {
            assert_eq!(text.parse::<Platform>().unwrap().to_string(), written);
        }
        assert!("linux/".parse::<Platform>().is_err());
        assert!("a/b/c/d".parse::<Platform>().is_err());
    }

    #[test]
    fn a_variant_matters_only_if_both_sides_name_one() {
        let arm: Platform = "linux/arm64".parse().unwrap();
        let v8: Platform = "linux/arm64/v8".parse().unwrap();
        let v9: Platform = "linux/arm64/v9".parse().unwrap();
        assert!(arm.accepts(&v8) && v8.accepts(&arm) && !v8.accepts(&v9));
    }
}
