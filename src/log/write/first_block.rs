//! Read-modify-write of the first block: a reopened log usually ends inside a block, which is read
//! once before the first `O_DIRECT` write.

use super::Writer;
use crate::io::buffers::DIRECT_BLOCK;
use crate::io::{Errno, Op, Outcome};
use crate::log::error::Trouble;
use crate::log::op_sink::Task;
use crate::log::segments::Segments;
use crate::log::turn::Turn;

impl Writer {
    /// Reads the partial block at the end of the file, if the next `O_DIRECT` write needs it.
    pub(super) fn read_first_block(&mut self, segments: &Segments, turn: &mut Turn<'_>) {
        let next = self.blocks.as_ref().and_then(|blocks| blocks.next_segment());
        let Some((number, Some(pos))) = next else { return };
        let file = segments.get(number).and_then(|segment| segment.open_file());
        let Some(file) = file.filter(|_| !self.is_reading_block) else { return };
        let into = turn.pool.window_past_bound(DIRECT_BLOCK);
        let op = Op::Read { file, pos, max: DIRECT_BLOCK as u32, into };
        turn.out.push(Task::FirstBlock(number), op);
        self.is_reading_block = true;
    }

    pub fn first_block_read(
        &mut self,
        segments: &Segments,
        id: u32,
        op: Op,
        result: Result<Outcome, Errno>,
    ) -> Result<(), Trouble> {
        let Op::Read { pos, into, .. } = op else { unreachable!("a block is read") };
        self.is_reading_block = false;
        let segment = segments.numbers().find(|number| Task::is(id, *number));
        let (Some(segment), Some(blocks)) = (segment, &mut self.blocks) else { return Ok(()) };
        match result {
            Ok(_) if blocks.fill_gap(segment, into.bytes()) => Ok(()),
            // The file is shorter than the log: another process has truncated it.
            Ok(_) => Err(Trouble::Lost { segment, pos, errno: Errno::EIO }),
            Err(errno) if errno.is_transient() || errno.is_of_process() => Ok(()),
            Err(errno) => Err(Trouble::Lost { segment, pos, errno }),
        }
    }
}
