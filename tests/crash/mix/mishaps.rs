//! Damages a log with transactions between two processes, lets servers run beside that, and then
//! undoes it from a copy. No checker excuses anything for it: meanwhile a reader may only be
//! refused or held back, and afterwards the log must be as if nothing had happened.

use std::path::{Path, PathBuf};

use ringlog_engine::format::batch::{BatchRef, HEADER_LEN, scan};
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::World;
use tracing::info;

use super::{KEPT, LOGS, Simulation, actions, disk, maintenance, wear};

/// The bytes of a header that no checksum covers, without the length.
const OFFSET_AND_EPOCH: [std::ops::Range<usize>; 2] = [0..8, 12..16];

pub struct Mishap {
    log: usize,
    name: String,
    intact: Vec<u8>,
    harm: Harm,
}

#[derive(Debug)]
enum Harm {
    Flip {
        pos: usize,
        mask: u8,
    },
    /// The file is deleted or shortened. Its time index was this.
    Loss {
        time_index: Option<Vec<u8>>,
    },
}

pub fn maybe_happen(it: &mut Simulation) -> Option<()> {
    (it.mishap.is_none() && it.has_mishaps).then_some(())?;
    let log = it.pick(&[0, 1, KEPT, KEPT]);
    let (dir, point) = (wear::dir_of(&it.world, log)?, wear::recovery_point(&it.world, log)?);
    let (kind, names) = (it.prng.below(6), it.world.list(&dir));
    let extension = if kind == 0 { ".txnindex" } else { ".log" };
    let names = Vec::from_iter(names.iter().filter(|name| name.ends_with(extension)));
    let base = |at: usize| names.get(at)?.split('.').next()?.parse::<i64>().ok();
    let flushed = (0..names.len()).take_while(|at| base(*at) < Some(point)).count();
    // A start reads the last segments again, so those are the interesting ones.
    let (last, span) = (flushed.checked_sub(1)?, it.pick(&[1, flushed]));
    let may_be_lost = |at: usize| at > 0 && base(at + 1).is_some_and(|next| next <= point);
    let is_loss = matches!(kind, 1 | 2) && (0..=last).any(may_be_lost);
    let at = last - it.prng.below(span as u64) as usize;
    let at =
        if is_loss && !may_be_lost(at) { (0..=last).rfind(|at| may_be_lost(*at))? } else { at };
    let (name, path) = (names[at].clone(), dir.join(names[at]));
    let intact = it.world.durable_file(&path).filter(|bytes| !bytes.is_empty())?;
    let (harm, situation) = match kind {
        0 => (flip(it, &path, 0..intact.len())?, "damaged transaction indexes"),
        _ if is_loss => (lose(it, &path, &intact), "deleted or shortened segments"),
        _ => {
            let wants_marker = it.prng.below(3) > 0;
            let batches = scan(&intact).filter(|batch| batch.header.next_offset() <= point);
            let batches =
                Vec::from_iter(batches.filter(|it| it.header.is_control() == wants_marker));
            let batch = batches.get(it.prng.below(batches.len().max(1) as u64) as usize)?;
            (!may_be_sent_again(it, log, batch)).then_some(())?;
            // Damage in front of a torn write cannot be told from it, if valid batches follow.
            let end = batch.pos + batch.bytes.len();
            let is_valid = |pos: &usize| scan(&intact[*pos..]).next().is_some_and(|it| it.crc_ok());
            (end..intact.len()).find(is_valid).is_none_or(|pos| pos == end).then_some(())?;
            let len = it.pick(&[HEADER_LEN, batch.bytes.len()]);
            let byte = it.prng.below(len as u64) as usize;
            // In a compacted log, such a flip may stay within a gap, or outlast its segment.
            (log == KEPT || !OFFSET_AND_EPOCH.iter().any(|it| it.contains(&byte))).then_some(())?;
            let harm = flip(it, &path, batch.pos + byte..batch.pos + byte + 1)?;
            (
                harm,
                if wants_marker {
                    "damaged markers"
                } else {
                    "damaged records of transactional logs"
                },
            )
        }
    };
    info!("a mishap in {}: {harm:?}", path.display());
    it.scene.count(situation);
    it.scene.network.damaged.set(Some(LOGS[log]));
    it.mishap = Some(Mishap { log, name, intact, harm });
    Some(())
}

/// The retry of a damaged batch must be stored, so the remedy would leave it in the log twice.
fn may_be_sent_again(it: &Simulation, log: usize, batch: &BatchRef<'_>) -> bool {
    match &batch.header {
        header if header.is_control() || !header.has_producer() => false,
        header if header.is_transactional() => {
            !it.scene.network.history.borrow().is_acked(log, header.base_offset)
        }
        _ => wear::number_of(batch).is_some_and(|number| !it.scene.ledger().was_acked(number)),
    }
}

fn flip(it: &mut Simulation, path: &Path, bytes: std::ops::Range<usize>) -> Option<Harm> {
    let (pos, mask) =
        (bytes.start + it.prng.below(bytes.len() as u64) as usize, 1 << it.prng.below(8));
    it.world.flip(path, pos as u64, mask).then_some(Harm::Flip { pos, mask })
}

/// A file that ends with a whole batch may look like one that compaction has left.
fn lose(it: &mut Simulation, path: &Path, intact: &[u8]) -> Harm {
    let len = it.prng.below(intact.len() as u64) as usize;
    match it.prng.below(3) {
        0 => {
            let (mut io, pool) = (it.world.engine(), Pool::new(1 << 20));
            let mut fs = BlockingFs::new(&mut io, pool);
            disk::repair(&it.world);
            fs.unlink(path).and_then(|()| fs.sync_dir(path.parent().unwrap())).unwrap();
        }
        1 if scan(intact).all(|batch| batch.pos != len) => {
            it.world.write_file_durably(path, &intact[..len])
        }
        _ => it.world.write_file_durably(path, []),
    }
    Harm::Loss { time_index: it.world.read_file(path.with_extension("timeindex")) }
}

/// Lets `ringlog repair` restore what it can without a loss, or copies the bytes back.
pub fn undo(it: &mut Simulation) {
    let Some(mishap) = it.mishap.take() else { return };
    let dir = wear::dir_of(&it.world, mishap.log).expect("the topic is never deleted");
    let is_guessed = it.world.list(&dir).iter().any(|name| name.starts_with("provisional-"));
    it.scene.count_if(is_guessed, "remedies after a guess");
    if mishap.name.ends_with(".txnindex") || it.prng.coin() {
        disk::repair(&it.world);
        actions::repair_store(it);
        wear::end_passing_errors(it);
        let operator = it.options().operator(&it.world);
        let result = operator.repair(dir.parent().unwrap(), dir.file_name().unwrap().to_str());
        info!("{} is repaired without a loss: {result:?}", dir.display());
        maintenance::end_command(it);
    }
    let has_copied = mishap.copy_back(&it.world, dir.join(&mishap.name));
    info!(has_copied, "the mishap is undone");
    it.scene.count_if(has_copied, "files copied back");
    it.scene.network.damaged.set(None);
    let base = mishap.name.split('.').next().unwrap().parse().unwrap();
    let is_deleted = it.world.read_file(dir.join(&mishap.name)).is_none()
        || it.scene.ledger().may_have_deleted(mishap.log, base);
    if is_guessed && is_deleted {
        it.scene.network.history.borrow_mut().lost_batches.push(LOGS[mishap.log]);
    }
}

impl Mishap {
    /// Does nothing if the journal, a repair, retention or the cleaner has replaced the file.
    fn copy_back(&self, world: &World, path: PathBuf) -> bool {
        let now = world.read_file(&path);
        match &self.harm {
            &Harm::Flip { pos, mask } => {
                let mut damaged = self.intact[..=pos].to_vec();
                damaged[pos] ^= mask;
                now.is_some_and(|now| now.starts_with(&damaged))
                    && world.flip(path, pos as u64, mask)
            }
            Harm::Loss { time_index } => {
                let is_part = now
                    .iter()
                    .flatten()
                    .zip(&self.intact)
                    .all(|(now, old)| [0, *old].contains(now));
                let has_index = time_index.is_some()
                    && world.read_file(path.with_extension("timeindex")) == *time_index;
                let is_listed = now.is_some() && !wear::listed(world, self.log).is_empty();
                let is_due =
                    is_part && now.as_ref() != Some(&self.intact) && (has_index || is_listed);
                is_due.then(|| world.write_file_durably(path, &self.intact[..])).is_some()
            }
        }
    }
}
