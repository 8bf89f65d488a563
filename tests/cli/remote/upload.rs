//! What is uploaded, and when.
