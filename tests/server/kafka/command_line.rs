//! `ringlog consume --group` and `ringlog groups`, on a server without the Kafka listener.

use std::fs::{self, File};
use std::ops::Range;
use std::process::{Command, Stdio};

use super::Served;
use crate::support::process::{output_of, ringlog};
use crate::support::wait::wait_until;

impl Served {
    fn without_listener() -> Served {
        let served = Served::on(tempfile::tempdir().unwrap(), Vec::new());
        served.run("topic create t --partitions 2");
        served
    }

    fn command(&self, words: &str) -> Command {
        let mut command = ringlog(&words.split(' ').collect::<Vec<_>>());
        command.env("RINGLOG_SERVER", &self.server.addresses[0]).current_dir(self.dir.path());
        command
    }

    fn run(&self, words: &str) -> String {
        let output = self.command(words).output().unwrap();
        assert!(output.status.success(), "{words}: {}", output_of(&output));
        output_of(&output)
    }

    fn produce(&self, partition: u32, numbers: Range<u32>) {
        fs::write(self.dir.path().join("lines"), lines(numbers)).unwrap();
        self.run(&format!("produce t --file lines --partition {partition}"));
    }

    fn has_thread_for_groups(&self) -> bool {
        let threads = fs::read_dir(format!("/proc/{}/task", self.server.child.id())).unwrap();
        let mut names = threads.filter_map(|one| fs::read(one.ok()?.path().join("comm")).ok());
        names.any(|name| name == b"groups\n")
    }
}

fn lines(numbers: Range<u32>) -> String {
    numbers.map(|number| format!("{number}\n")).collect()
}

#[test]
fn a_group_goes_on_with_the_first_record_that_was_not_printed() {
    let served = Served::without_listener();
    served.produce(0, 0..10);
    served.produce(1, 10..20);
    assert!(!served.has_thread_for_groups(), "a server without groups pays nothing for them");
    assert_eq!(served.run("consume t --group g --count 3"), lines(0..3));
    assert!(served.has_thread_for_groups());
    let served = served.killed_and_restarted();
    assert_eq!(served.run("consume t --group g --count 9 --follow"), lines(3..12));
    assert_eq!(
        served.run("groups g"),
        "group g: Empty, members: 0, lag: 8\n\n\
         topic  partition  offset  end  lag  member\n\
         t              0      10   10    0       -\n\
         t              1       2   10    8       -\n"
    );
    served.server.client().delete_records("t", 1, 5).unwrap();
    let missed = "t-1: offsets 2 to 4 were deleted before group \"g\" read them\n";
    assert_eq!(served.run("consume t --group g"), lines(15..20) + missed);
    assert_eq!(served.run("consume t --group g"), "");
    served.run("groups g --delete");
    assert_eq!(served.run("consume t --group g --offset latest"), "");
    served.produce(1, 20..21);
    assert_eq!(served.run("consume t --group g --offset latest"), "20\n");
}

#[test]
fn commands_of_one_group_share_the_partitions_and_take_over_from_each_other() {
    let served = Served::without_listener();
    let out = |name: &str| served.dir.path().join(name);
    let mut commands = [("a", 5), ("b", 15)].map(|(name, count)| {
        let mut command = served.command(&format!("consume t --group g --follow --count {count}"));
        command.stdout(File::create(out(name)).unwrap()).spawn().unwrap()
    });
    wait_until("two members", || {
        let group: serde_json::Value = served.run("groups --json").parse().unwrap_or_default();
        group["state"] == "Stable" && group["members"][1].is_object()
    });
    served.produce(0, 10..20);
    served.produce(1, 20..30);
    for command in &mut commands {
        wait_until("the command's end", || command.try_wait().unwrap().is_some());
    }
    let printed = ["a", "b"].map(|name| fs::read_to_string(out(name)).unwrap()).concat();
    let mut printed: Vec<&str> = printed.split_inclusive('\n').collect();
    printed.sort_unstable();
    assert_eq!(printed.concat(), lines(10..30));
}

#[test]
fn the_name_of_a_group_stays_text() {
    let served = Served::without_listener();
    served.run("consume t --group a\x1b[2J\nb");
    assert!(served.run("groups").contains("a\\u{1b}[2J\\nb"));
}

#[test]
fn a_member_says_why_it_ends_when_its_topic_or_its_server_is_gone() {
    for why in ["there is no topic t", "Connection refused"] {
        let mut served = Served::without_listener();
        served.produce(1, 0..1);
        let mut command = served.command("consume t --group g --follow");
        let member = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
        wait_until("its commit", || served.run("groups --json").contains("\"offset\":1"));
        match why.contains("topic") {
            true => served.server.client().delete_topic("t").unwrap(),
            false => assert!(served.server.stop().success()),
        }
        let output = member.wait_with_output().unwrap();
        let said = output_of(&output);
        assert!(!output.status.success() && said.lines().last().unwrap().contains(why), "{said}");
    }
}
