//! Defines the tasks that can be measured, and runs their turns.

pub mod folder;
mod measure;
pub mod task;
pub mod threads;
pub mod workbench;
pub mod write_limit;
