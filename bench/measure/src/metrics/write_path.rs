//! The counters of a server's write path: appends by route, and syncs by system call.

use serde::{Deserialize, Serialize};

/// Defines the struct with a field for each of the server's counters, and their labels.
macro_rules! counts {
    ($($group:ident: [$($counter:ident = $label:literal),+])+) => {
        #[derive(Copy, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
        pub struct WritePathCounts { $($(pub $counter: u64,)+)+ }

        impl WritePathCounts {
            pub fn read(counter: impl Fn(&str) -> u64) -> Self {
                Self { $($($counter: counter(stringify!($counter)),)+)+ }
            }

            fn combine(self, other: Self, by: fn(u64, u64) -> u64) -> Self {
                Self { $($($counter: by(self.$counter, other.$counter),)+)+ }
            }

            $(fn $group(&self) -> Vec<(&'static str, u64)> {
                vec![$(($label, self.$counter)),+]
            })+
        }
    };
}

counts! {
    routes: [
        appends_in_place = "in place",
        appends_dsync = "dsync",
        appends_write_through = "write-through",
        appends_write_behind = "write-behind"
    ]
    calls: [
        syncs_fdatasync = "fdatasync",
        syncs_rwf_dsync = "RWF_DSYNC",
        syncs_syncfs = "syncfs",
        syncs_fsync = "fsync"
    ]
}

impl WritePathCounts {
    pub fn since(self, earlier: Self) -> Self {
        self.combine(earlier, u64::saturating_sub)
    }

    pub fn sum(all: impl Iterator<Item = Self>) -> Option<Self> {
        all.reduce(|sum, next| sum.combine(next, u64::saturating_add))
    }

    pub fn syncs(&self) -> u64 {
        self.calls().iter().fold(0, |sum, (_, count)| sum.saturating_add(*count))
    }

    /// Lists all that is not 0: "appends 5,000 in place; syncs 700 fdatasync, 20 syncfs".
    pub fn text(&self, number: impl Fn(i64) -> String) -> String {
        let [routes, calls] = [self.routes(), self.calls()].map(|counts| {
            let used = counts.iter().filter(|(_, count)| *count > 0);
            let parts = used.map(|(label, count)| format!("{} {label}", number(*count as i64)));
            parts.reduce(|list, next| format!("{list}, {next}")).unwrap_or("none".into())
        });
        format!("appends {routes}; syncs {calls}")
    }
}
