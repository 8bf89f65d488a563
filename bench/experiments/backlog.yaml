# Consumers catch up while the producers continue. The backlog is evicted from the page cache.
# The rate and the backlog are those for one shard. They grow with the shards, and so do producers
# and consumers.
name: backlog
topics: 1
partitionsPerTopic: 100
messageSize: 1024
producersPerTopic: 4
producerRate: 50000
subscriptionsPerTopic: 1
consumerPerSubscription: 4
consumerBacklogSizeGB: 2
warmupDurationMinutes: 0.1
testDurationMinutes: 0.25
