//! `note!` is `eprintln!` without the panic on a closed standard error, so that the run can
//! finish and clean up.

#[macro_export]
macro_rules! note {
    ($($text:tt)*) => {{
        let line = format!("{}\n", format_args!($($text)*));
        let _unread = std::io::Write::write_all(&mut std::io::stderr(), line.as_bytes());
    }};
}
