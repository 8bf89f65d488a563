//! Parses /proc/self/mountinfo.

use std::path::{Path, PathBuf};

/// One line of mountinfo.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Mount {
    pub point: PathBuf,
    pub fs: String,
    pub source: String,
    /// The comma-separated options of the mount.
    pub options: String,
    /// The comma-separated options of the file system.
    pub super_options: String,
}

impl Mount {
    /// Both kinds of options in one list, without duplicates.
    pub(crate) fn all_options(&self) -> Vec<String> {
        let mut all = Vec::new();
        for option in self.options.split(',').chain(self.super_options.split(',')) {
            if !option.is_empty() && !all.iter().any(|known| known == option) {
                all.push(option.to_string());
            }
        }
        all
    }
}

/// The mount that contains the canonical `path`: the longest matching mount point, and among equal
/// ones the last, which hides the others.
pub fn containing<'a>(mounts: &'a [Mount], path: &Path) -> Option<&'a Mount> {
    mounts
        .iter()
        .filter(|mount| path.starts_with(&mount.point))
        .max_by_key(|mount| mount.point.components().count())
}

/// The mounts of this process. Empty without /proc.
pub fn read() -> Vec<Mount> {
    parse(&std::fs::read_to_string("/proc/self/mountinfo").unwrap_or_default())
}

/// Parses the content of a mountinfo file, skipping invalid lines.
pub fn parse(mountinfo: &str) -> Vec<Mount> {
    mountinfo.lines().filter_map(parse_line).collect()
}

/// Parses `36 35 98:0 /root /point rw,noatime master:1 - ext4 /dev/sda1 rw,errors=continue`.
fn parse_line(line: &str) -> Option<Mount> {
    let (mount, fs) = line.split_once(" - ")?;
    let (mut mount, mut fs) = (mount.split(' ').skip(4), fs.split(' '));
    Some(Mount {
        point: PathBuf::from(unescape(mount.next()?)),
        options: mount.next()?.to_string(),
        fs: fs.next()?.to_string(),
        source: unescape(fs.next()?),
        super_options: fs.next().unwrap_or_default().to_string(),
    })
}

/// Decodes the octal escapes of space, tab, newline and backslash.
fn unescape(text: &str) -> String {
    let mut out = text.to_string();
    for (octal, plain) in [("\\040", " "), ("\\011", "\t"), ("\\012", "\n"), ("\\134", "\\")] {
        out = out.replace(octal, plain);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "\
22 27 0:21 / /proc rw,relatime - proc proc rw
27 1 254:0 / / rw,relatime - ext4 /dev/vda rw,nobarrier,data=ordered
30 27 0:30 / /data rw shared:1 - tmpfs tmpfs rw,size=1k
31 27 8:1 / /data rw,noatime shared:1 master:2 - xfs /dev/sda1 rw,attr2
32 27 0:40 / /with\\040space rw - overlay overlay rw,lowerdir=/l,volatile
garbage
";

    #[test]
    fn the_longest_and_last_mount_holds_a_path() {
        let mounts = parse(TEXT);
        assert_eq!(mounts.len(), 5);
        let fs_of = |path: &str| containing(&mounts, Path::new(path)).map(|m| m.fs.as_str());
        assert_eq!(fs_of("/data/topic"), Some("xfs"));
        assert_eq!(fs_of("/database"), Some("ext4"));
        assert_eq!(fs_of("/with space/x"), Some("overlay"));
        assert_eq!(mounts[1].all_options(), ["rw", "relatime", "nobarrier", "data=ordered"]);
    }
}
