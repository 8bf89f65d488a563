// franz-go over TLS, for security.sh, which describes the input and the output.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func main() {
	for {
		var topic, bootstrap, mechanism, user, password string
		if _, err := fmt.Scanln(&topic, &bootstrap, &mechanism, &user, &password); err != nil {
			return
		}
		options, err := settings(bootstrap, mechanism, user, password)
		if err == nil {
			err = roundTrip(topic, options)
		}
		if err == nil {
			fmt.Println(topic, "ok")
		} else {
			fmt.Println(topic, err)
		}
	}
}

func settings(bootstrap, mechanism, user, password string) ([]kgo.Opt, error) {
	authority, err := os.ReadFile("ca.pem")
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(authority)
	options := []kgo.Opt{kgo.SeedBrokers(bootstrap)}
	switch mechanism {
	case "PLAIN":
		options = append(options, kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism()))
	case "SCRAM-SHA-256":
		options = append(options, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism()))
	case "SCRAM-SHA-512":
		options = append(options, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()))
	case "certificate":
		pair, err := tls.LoadX509KeyPair(user+".pem", user+".key")
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return append(options, kgo.DialTLSConfig(config)), nil
}

func roundTrip(topic string, options []kgo.Opt) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	options = append(options, kgo.DefaultProduceTopic(topic), kgo.AllowAutoTopicCreation(),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	producer, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer producer.Close()
	// A producer tries a refused login again until its records time out. Ping reports it.
	if err := producer.Ping(ctx); err != nil {
		return err
	}
	var sent []*kgo.Record
	for n := range 100 {
		sent = append(sent, kgo.StringRecord(fmt.Sprintf("%01000d", n)))
	}
	if err := producer.ProduceSync(ctx, sent...).FirstErr(); err != nil {
		return err
	}

	consumer, err := kgo.NewClient(append(options, kgo.ConsumeTopics(topic), kgo.ConsumerGroup(topic))...)
	if err != nil {
		return err
	}
	defer consumer.Close()
	for len(sent) > 0 {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for _, record := range fetches.Records() {
			if len(sent) == 0 || string(record.Value) != string(sent[0].Value) {
				return errors.New("other records came back")
			}
			sent = sent[1:]
		}
	}
	return consumer.CommitUncommittedOffsets(ctx)
}
