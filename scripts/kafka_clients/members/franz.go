// Members of the group `billing` on franz-go. They print the events that checker.py describes, and
// leave at SIGTERM.
//
// Usage: franz BOOTSTRAP classic|consumer NAME...
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	running, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	var members sync.WaitGroup
	for _, name := range os.Args[3:] {
		members.Go(func() { consume(running, name) })
	}
	members.Wait()
}

func consume(running context.Context, name string) {
	logger := func(kind string) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
			fmt.Println(name, kind, strings.Trim(fmt.Sprint(topics["orders"]), "[]"))
		}
	}
	// `range` is the classic assignor that all three clients have by default or by this option.
	protocol := kgo.Balancers(kgo.RangeBalancer())
	if os.Args[2] == "consumer" {
		protocol = kgo.ServerSideBalancer()
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Args[1]), kgo.ConsumerGroup("billing"),
		kgo.ConsumeTopics("orders"), protocol, kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsAssigned(logger("assigned")), kgo.OnPartitionsRevoked(logger("revoked")),
		kgo.OnPartitionsLost(logger("lost")))
	if err != nil {
		panic(err)
	}
	defer client.CloseAllowingRebalance()
	for running.Err() == nil {
		fetches := client.PollFetches(running)
		if err := fetches.Err(); err != nil && running.Err() == nil {
			fmt.Fprintln(os.Stderr, name, err)
		}
		if records := fetches.Records(); len(records) > 0 {
			line := []any{name, "read"}
			for _, record := range records {
				line = append(line, fmt.Sprint(record.Partition, ":", record.Offset))
			}
			fmt.Println(line...)
			if err := client.CommitRecords(context.Background(), records...); err != nil {
				fmt.Fprintln(os.Stderr, name, err)
			} else {
				fmt.Println(name, "committed")
			}
		}
		client.AllowRebalance()
	}
}
