//! Keeps a statically linked program away from the machine's NSS modules.

/// Makes a static glibc look names up only in files and by DNS, which it has built in. Otherwise it
/// would load the modules that `/etc/nsswitch.conf` names, and with them a second C library of
/// another version, which can crash. Call this before any lookup.
pub fn use_built_in_sources() {
    #[cfg(all(target_env = "gnu", target_feature = "crt-static"))]
    for (database, sources) in [
        (c"hosts", c"files dns"),
        (c"passwd", c"files"),
        (c"group", c"files"),
        (c"initgroups", c"files"),
    ] {
        use libc::{c_char, c_int};
        unsafe extern "C" {
            fn __nss_configure_lookup(database: *const c_char, sources: *const c_char) -> c_int;
        }
        // SAFETY: both are C strings, as <nss.h> declares.
        unsafe { __nss_configure_lookup(database.as_ptr(), sources.as_ptr()) };
    }
}
