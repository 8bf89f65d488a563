# shellcheck shell=bash disable=SC2034,SC2154 # kafka_clients.sh shares its variables with the suites.
# librdkafka's tests once more, with group.protocol=consumer (KIP-848).

# shellcheck source=/dev/null
. "$suites/librdkafka.sh"
TEST_CONSUMER_GROUP_PROTOCOL=consumer
