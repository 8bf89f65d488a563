//! Detects a virtual machine. An x86 CPU has a flag for that. Arm has none, so there the devices
//! and the firmware's names decide.

use std::fs;
use std::path::Path;

use super::device::{field_of, read_trimmed};

/// The firmware's vendors of virtual machines that may have no virtio device.
const VENDORS: [&str; 5] = ["Amazon EC2", "Google", "Microsoft", "QEMU", "VMware"];

#[derive(Debug, PartialEq, Eq)]
pub struct Hypervisor {
    pub is_present: bool,
    /// The hypervisor's name, or else the vendor of the machine.
    name: Option<String>,
}

impl Hypervisor {
    pub fn detect() -> Hypervisor {
        Hypervisor::below(Path::new("/"))
    }

    fn below(root: &Path) -> Hypervisor {
        let text = |path| read_trimmed(&root.join(path));
        let (kind, vendor) = (text("sys/hypervisor/type"), text("sys/class/dmi/id/sys_vendor"));
        let is_present = match field_of(&text("proc/cpuinfo").unwrap_or_default(), "flags") {
            Some(flags) => flags.split_whitespace().any(|flag| flag == "hypervisor"),
            None => {
                let has_virtio = fs::read_dir(root.join("sys/bus/virtio/devices"))
                    .is_ok_and(|mut devices| devices.next().is_some());
                let is_known = |vendor: &str| VENDORS.iter().any(|it| vendor.starts_with(it));
                let is_metal =
                    text("sys/class/dmi/id/product_name").is_some_and(|it| it.contains("metal"));
                kind.is_some()
                    || has_virtio
                    || (vendor.as_deref().is_some_and(is_known) && !is_metal)
            }
        };
        Hypervisor { is_present, name: kind.or(vendor) }
    }

    pub fn description(&self) -> Option<String> {
        match (self.is_present, &self.name) {
            (true, name) => Some(format!("yes ({})", name.as_deref().unwrap_or("unnamed"))),
            (false, name) => name.as_ref().map(|name| format!("no sign of one (vendor {name})")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_virtual(files: &[(&str, &str)]) -> bool {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in files {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        Hypervisor::below(root.path()).is_present
    }

    #[test]
    fn a_virtual_machine_is_not_taken_for_bare_metal_on_either_architecture() {
        let arm = ("proc/cpuinfo", "processor\t: 0\nFeatures\t: fp asimd\n");
        let amazon = ("sys/class/dmi/id/sys_vendor", "Amazon EC2\n");
        let product = |name| ("sys/class/dmi/id/product_name", name);
        assert!(is_virtual(&[("proc/cpuinfo", "flags\t\t: fpu hypervisor\n")]));
        assert!(is_virtual(&[arm, ("sys/bus/virtio/devices/virtio0", "")]));
        assert!(is_virtual(&[arm, amazon, product("i4g.large")]));
        assert!(!is_virtual(&[("proc/cpuinfo", "flags\t\t: fpu\n"), amazon]));
        assert!(!is_virtual(&[arm, amazon, product("c7gd.metal")]));
        assert!(!is_virtual(&[arm, ("sys/class/dmi/id/sys_vendor", "Supermicro\n")]));
    }
}
