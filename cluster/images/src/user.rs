//! Users of an image, from its `/etc/passwd` and `/etc/group`.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use crate::error::Problem;
use crate::unpack::in_root;
use history::text::visible;

/// A user of an image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct User {
    /// ID of the user.
    pub uid: u32,
    /// ID of the group.
    pub gid: u32,
    /// Home directory, or `/` if it is unknown.
    pub home: String,
}

/// Resolves `redis`, `999`, `999:999` or `redis:redis` by Docker's rules: a numeric ID needs no entry in the
/// files, and an empty name is root.
pub fn find(root: &Path, name: &str) -> Result<User, Problem> {
    let missing = || {
        let user = visible(name, 100);
        Problem::Other(format!(
            "the image has no user `{user}`; use one of its /etc/passwd, or a number"
        ))
    };
    let (user, group) = match name.split_once(':') {
        Some((user, group)) => (user, Some(group).filter(|group| !group.is_empty())),
        None => (name, None),
    };
    let user = if user.is_empty() { "0" } else { user };
    let users = read(root, "etc/passwd")?;
    let number: Option<u32> = user.parse().ok();
    // name:password:uid:gid:comment:home:shell
    let entry = entries(&users).find_map(|entry| {
        let uid = entry.get(2)?.parse().ok()?;
        let found = User {
            uid,
            gid: entry.get(3)?.parse().ok()?,
            home: entry
                .get(5)
                .filter(|home| home.starts_with('/'))
                .unwrap_or(&"/")
                .to_string(),
        };
        (entry[0] == user || number == Some(uid)).then_some(found)
    });
    let numeric = number.map(|uid| User {
        uid,
        gid: 0,
        home: "/".to_owned(),
    });
    let mut found = entry.or(numeric).ok_or_else(missing)?;
    if let Some(group) = group {
        let groups = read(root, "etc/group")?;
        let by_name = entries(&groups).find(|entry| entry[0] == group);
        let gid = by_name.and_then(|entry| entry.get(2)?.parse().ok());
        found.gid = gid.or_else(|| group.parse().ok()).ok_or_else(missing)?;
    }
    Ok(found)
}

fn entries(file: &str) -> impl Iterator<Item = Vec<&str>> {
    file.lines().map(|line| line.trim().split(':').collect())
}

/// The text of a small file, empty if it does not exist. Links are followed inside the image only.
fn read(root: &Path, path: &str) -> Result<String, Problem> {
    let Some(file) = in_root::open_file(root, Path::new(path)).map_err(Problem::at(root))? else {
        return Ok(String::new());
    };
    let mut text = Vec::new();
    File::take(file, 4 << 20)
        .read_to_end(&mut text)
        .map_err(Problem::at(root))?;
    Ok(String::from_utf8_lossy(&text).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn users_are_found_by_name_and_number() {
        let root = tempfile::tempdir().unwrap();
        std::fs::create_dir(root.path().join("etc")).unwrap();
        let users = "root:x:0:0:root:/root:/bin/sh\nredis:x:999:1000::/data:/bin/sh\n";
        std::fs::write(root.path().join("etc/passwd"), users).unwrap();
        std::fs::write(root.path().join("etc/group"), "redis:x:1000:\nssl:x:7:redis\n").unwrap();
        for (name, uid, gid, home) in [
            ("", 0, 0, "/root"),
            ("redis", 999, 1000, "/data"),
            ("999", 999, 1000, "/data"),
            ("999:999", 999, 999, "/data"),
            ("redis:ssl", 999, 7, "/data"),
            ("5", 5, 0, "/"),
        ] {
            let home = home.to_owned();
            assert_eq!(
                find(root.path(), name).unwrap(),
                User { uid, gid, home },
                "{name}"
            );
        }
        assert!(find(root.path(), "nobody").is_err());
        assert!(find(root.path(), "redis:nobody").is_err());
    }
}
