# Eight subscriptions read every record.
# The rate is that for one shard. It grows with the shards, and so do producers and consumers.
name: fan-out
topics: 1
partitionsPerTopic: 100
messageSize: 1024
producersPerTopic: 4
producerRate: 20000
subscriptionsPerTopic: 8
consumerPerSubscription: 4
consumerBacklogSizeGB: 0
warmupDurationMinutes: 0.1
testDurationMinutes: 1
