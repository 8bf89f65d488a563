//! The dispatcher's thread.

use std::sync::mpsc::{Receiver, Sender, SyncSender, channel};
use std::thread::JoinHandle;

use super::{Dispatcher, Work};
use crate::io;
use crate::messages::{MAILBOX_MESSAGES_MAX, ToDispatcher};

/// Dropping this stops the thread, and closes its mailbox.
pub(in crate::server) struct DispatcherThread {
    mailbox: SyncSender<ToDispatcher>,
    thread: Option<JoinHandle<()>>,
}

impl DispatcherThread {
    /// `mailbox` and `messages` are the ends of one channel. Returns the control thread's work too.
    pub fn start(
        dispatcher: Dispatcher,
        mailbox: SyncSender<ToDispatcher>,
        messages: Receiver<ToDispatcher>,
    ) -> std::io::Result<(DispatcherThread, Receiver<Work>)> {
        let (to_control, work) = channel();
        let thread = std::thread::Builder::new().name("dispatcher".to_owned());
        let thread = thread.spawn(move || run(dispatcher, &messages, &to_control))?;
        Ok((DispatcherThread { mailbox, thread: Some(thread) }, work))
    }
}

impl Drop for DispatcherThread {
    fn drop(&mut self) {
        // Both fail only after a panic, which was printed when it happened.
        let _ = self.mailbox.send(ToDispatcher::Exit);
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

fn run(mut dispatcher: Dispatcher, messages: &Receiver<ToDispatcher>, to_control: &Sender<Work>) {
    while let Ok(first) = messages.recv() {
        for message in [first].into_iter().chain(messages.try_iter().take(MAILBOX_MESSAGES_MAX)) {
            if matches!(message, ToDispatcher::Exit) {
                return;
            }
            // The send fails only if the control thread has exited.
            dispatcher.dispatch(message, io::now()).for_each(|work| drop(to_control.send(work)));
        }
        dispatcher.wake_waiting_shards();
    }
}
