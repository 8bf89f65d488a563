# Producers, and consumers that keep up with them.
# The rate is that for one shard. It grows with the shards, and so do producers and consumers.
name: tailing
topics: 1
partitionsPerTopic: 100
messageSize: 1024
producersPerTopic: 4
producerRate: 50000
subscriptionsPerTopic: 1
consumerPerSubscription: 4
consumerBacklogSizeGB: 0
warmupDurationMinutes: 0.1
testDurationMinutes: 1
