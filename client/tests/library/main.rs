//! What a program gets when it adds this library: its public items and its dependencies.

mod packages;
mod public_api;
