//! Loads through the Kafka protocol.
