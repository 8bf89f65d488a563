//! The contract of the I/O engines: one set of tests, run on each. Simulator-only tests are in
//! `tests/sim/world`, and kernel-only tests in `tests/io/kernel.rs`.

mod files;
mod fixture;
mod flow;
mod sockets;

macro_rules! run_on {
    ($engine:ident, $fixture:ident) => {
        run_on! { @each $engine, $fixture:
            files::opens_by_every_rule,
            files::names_are_made_moved_and_removed,
            files::lists_and_stats_tell_files_from_directories,
            files::reads_end_at_the_end_of_the_file,
            files::reads_that_spare_the_cache_and_those_ahead_of_it,
            files::writes_in_flight_land_where_they_say,
            files::an_advanced_group_leaves_only_its_rest,
            files::many_slices_leave_as_one_write,
            files::lengths_change_and_holes_read_as_zeros,
            files::stale_ids_are_refused,
            files::a_closed_file_lives_until_its_ops_end,
            files::random_ops_agree_with_a_model,
            flow::timeouts_end_in_their_order_and_not_before,
            flow::reap_waits_as_told,
            flow::cancelled_ops_end_once,
            flow::cancels_race_with_ops_under_way,
            flow::a_full_queue_gives_the_op_back,
            flow::a_wake_before_the_reap_is_not_lost,
            flow::many_ops_end_once_each_and_their_buffers_come_home,
            sockets::listens_on_a_free_port_and_accepts,
            sockets::echoes_and_hears_the_end,
            sockets::a_full_socket_holds_the_sender_back_and_loses_nothing,
            sockets::receives_what_a_fast_peer_sends,
            sockets::files_are_sent_by_range_and_stop_at_their_end,
            sockets::sends_by_reference_and_gets_its_memory_back,
            sockets::a_socket_closed_behind_a_send_by_reference_delivers_it,
            sockets::shutdown_ends_a_pending_recv,
            sockets::a_closed_socket_lives_until_its_ops_end,
            sockets::a_peer_that_left_is_an_error_to_the_sender,
            sockets::sockets_and_files_are_not_mixed_up,
        }
    };
    (@each $engine:ident, $fixture:ident: $($group:ident :: $body:ident,)*) => {
        mod $engine {
            use crate::contract::fixture::{$fixture, Fixture};
            $(
                #[test]
                fn $body() {
                    $fixture::make().for_each(crate::contract::$group::$body);
                }
            )*
        }
    };
}

run_on!(sim, Sim);
run_on!(syscall, Syscall);
run_on!(syscall_inline, SyscallInline);
run_on!(uring, Uring);
run_on!(uring_writes, UringWrites);
