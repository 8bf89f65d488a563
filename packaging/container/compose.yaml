# One server for Kafka clients in other containers (ringlog:9092) and on the host (127.0.0.1:29092).
# Build the image first, with build.sh beside this file.
name: ringlog

services:
  ringlog:
    image: ringlog
    # The image is built locally, and must not be taken from a registry.
    pull_policy: never
    environment:
      # Every client has all rights, so the ports below are published on 127.0.0.1 only. Remove this
      # line when you add users.
      RINGLOG_LOGIN: "off"
      # Each shard has a port of its own on every listener, so the ranges below follow this number.
      RINGLOG_SHARDS: "2"
      RINGLOG_KAFKA: "0.0.0.0:9092,0.0.0.0:29092"
      RINGLOG_KAFKA_ADVERTISE: "ringlog:9092,127.0.0.1:29092"
    ports:
      - "127.0.0.1:7440-7441:7440-7441"
      - "127.0.0.1:29092-29093:29092-29093"
    volumes:
      - data:/var/lib/ringlog
    read_only: true
    cap_drop: [ALL]
    # A server that is killed while it flushes needs a crash recovery.
    stop_grace_period: 10m
    # The server answers only after its recovery. The image has no shell and no curl.
    healthcheck:
      test: ["CMD", "ringlog", "topic", "list"]
      interval: 5s
      timeout: 5s
      start_period: 10m

volumes:
  data:
