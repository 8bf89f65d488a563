//! The source of the random ids, salts and file names that the server stores.
//!
//! They come from the operating system. A simulation injects a seeded generator into its thread, so
//! that its runs replay.

use uuid::Uuid;

#[cfg(feature = "unstable-internals")]
thread_local! {
    static INJECTED: std::cell::RefCell<Option<Box<dyn FnMut() -> u128>>> = Default::default();
}

/// Returns a random UUID of version 4.
pub fn uuid() -> Uuid {
    #[cfg(feature = "unstable-internals")]
    if let Some(bits) = INJECTED.with_borrow_mut(|generator| generator.as_mut().map(|draw| draw()))
    {
        return uuid::Builder::from_random_bytes(bits.to_be_bytes()).into_uuid();
    }
    Uuid::new_v4()
}

/// Replaces the source of this thread.
#[cfg(feature = "unstable-internals")]
pub fn inject(generator: impl FnMut() -> u128 + 'static) {
    INJECTED.set(Some(Box::new(generator)));
}
