//! A min-heap of the deadlines of `Op::Timeout`. Cancelled timers are removed lazily; their tokens
//! match no op.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::io::op::Token;
use crate::types::Micros;

/// The heap is rebuilt when cancelled timers exceed this number and are the majority.
const DEAD_MAX: usize = 64;

#[derive(Default)]
pub(crate) struct Timers {
    heap: BinaryHeap<Reverse<(Micros, u64)>>,
    cancelled: usize,
}

impl Timers {
    pub fn add(&mut self, at: Micros, token: Token) {
        self.heap.push(Reverse((at, token.0)));
    }

    /// Counts a cancelled timer. `is_live` tells whether a token still belongs to an op.
    pub fn cancelled(&mut self, is_live: impl Fn(Token) -> bool) {
        self.cancelled += 1;
        if self.cancelled > DEAD_MAX && self.cancelled * 2 > self.heap.len() {
            self.heap.retain(|Reverse((_, token))| is_live(Token(*token)));
            self.cancelled = 0;
        }
    }

    /// The earliest deadline. That of a cancelled timer causes a spurious wake-up.
    pub fn next(&self) -> Option<Micros> {
        self.heap.peek().map(|Reverse((at, _))| *at)
    }

    /// Removes one expired timer and returns its token.
    pub fn pop_due(&mut self, now: Micros) -> Option<Token> {
        if self.next()? > now {
            return None;
        }
        self.heap.pop().map(|Reverse((_, token))| Token(token))
    }

    pub fn is_empty(&self) -> bool {
        self.heap.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn due_timers_come_in_order_and_dead_ones_do_not_pile_up() {
        let mut timers = Timers::default();
        for at in [30, 10, 20] {
            timers.add(Micros(at), Token(at));
        }
        assert_eq!(timers.pop_due(Micros(9)), None);
        assert_eq!(timers.pop_due(Micros(20)), Some(Token(10)));
        assert_eq!(timers.pop_due(Micros(20)), Some(Token(20)));
        assert_eq!(timers.pop_due(Micros(20)), None);
        for round in 0..10_000 {
            timers.add(Micros(1 << 40), Token(1000 + round));
            timers.cancelled(|token| token == Token(30));
            assert!(timers.heap.len() <= 2 * DEAD_MAX + 2, "round {round}");
        }
        assert_eq!(timers.pop_due(Micros(30)), Some(Token(30)));
    }
}
