// The Go program of docs/tutorial.md.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"sync"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
	"github.com/apache/rocketmq-clients/golang/v5/credentials"
	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/trace"
)

const usage = "usage: send|pay TOPIC BODY... | ordered TOPIC MESSAGE_GROUP BODY... | consume TOPIC GROUP"

var (
	tracer     = trace.NewTracerProvider().Tracer("tutorial")
	propagator = propagation.TraceContext{}
)

func main() {
	if len(os.Args) < 4 {
		log.Fatal(usage)
	}
	rmq.EnableSsl = os.Getenv("ACCESS_KEY") != ""
	ctx, topic, args := context.Background(), os.Args[2], os.Args[3:]
	switch os.Args[1] {
	case "send":
		send(ctx, topic, "", args)
	case "ordered":
		send(ctx, topic, args[0], args[1:])
	case "pay":
		pay(ctx, topic, args)
	case "consume":
		consume(ctx, topic, args[0])
	default:
		log.Fatal(usage)
	}
}

func config(group string) *rmq.Config {
	keys := &credentials.SessionCredentials{AccessKey: os.Getenv("ACCESS_KEY"), AccessSecret: os.Getenv("SECRET_KEY")}
	return &rmq.Config{Endpoint: os.Getenv("ENDPOINTS"), ConsumerGroup: group, Credentials: keys}
}

func send(ctx context.Context, topic, messageGroup string, bodies []string) {
	producer, err := rmq.NewProducer(config(""), rmq.WithTopics(topic))
	must(err)
	must(producer.Start())
	defer producer.GracefulStop()
	for _, body := range bodies {
		ctx, span := tracer.Start(ctx, "send")
		message := &rmq.Message{Topic: topic, Body: []byte(body)}
		if messageGroup != "" {
			message.SetMessageGroup(messageGroup)
		}
		inject(ctx, message)
		retrying(func() error {
			_, err := producer.Send(ctx, message)
			return err
		})
		span.End()
		fmt.Printf("sent %s trace=%s\n", body, span.SpanContext().TraceID())
		time.Sleep(250 * time.Millisecond) // The pause leaves you time to kill the leader.
	}
}

func inject(ctx context.Context, message *rmq.Message) {
	carrier := propagation.MapCarrier{}
	propagator.Inject(ctx, carrier)
	for key, value := range carrier {
		message.AddProperty(key, value)
	}
}

func consume(ctx context.Context, topic, group string) {
	consumer, err := rmq.NewSimpleConsumer(config(group), rmq.WithSimpleAwaitDuration(3*time.Second),
		rmq.WithSimpleSubscriptionExpressions(map[string]*rmq.FilterExpression{topic: rmq.SUB_ALL}))
	must(err)
	must(consumer.Start())
	defer consumer.GracefulStop()
	for arrived := true; arrived; {
		retrying(func() error {
			arrived, err = consumeOne(ctx, consumer)
			return err
		})
	}
}

func consumeOne(ctx context.Context, consumer rmq.SimpleConsumer) (arrived bool, err error) {
	messages, err := consumer.Receive(ctx, 1, 30*time.Second)
	for _, message := range messages {
		if process(ctx, message) {
			err = consumer.Ack(ctx, message)
		} else {
			err = consumer.ChangeInvisibleDuration(message, time.Second)
		}
	}
	// The library reports an empty receive as an error.
	if status, ok := rmq.AsErrRpcStatus(err); ok && status.GetCode() == int32(v2.Code_MESSAGE_NOT_FOUND) {
		err = nil
	}
	return len(messages) > 0, err
}

func process(ctx context.Context, message *rmq.MessageView) bool {
	parent := propagator.Extract(ctx, propagation.MapCarrier(message.GetProperties()))
	_, span := tracer.Start(parent, "process")
	defer span.End()
	body, attempt, result := string(message.GetBody()), message.GetDeliveryAttempt(), "processed"
	if body == "flaky" && attempt == 1 {
		result = "failed"
	}
	fmt.Printf("%s %s attempt=%d trace=%s\n", result, body, attempt, span.SpanContext().TraceID())
	return result == "processed"
}

func pay(ctx context.Context, topic string, payments []string) {
	// A real checker reads a database that all producers share, and answers UNKNOWN while a payment is in progress.
	var booked sync.Map
	checker := &rmq.TransactionChecker{Check: func(message *rmq.MessageView) rmq.TransactionResolution {
		if _, ok := booked.Load(string(message.GetBody())); ok {
			return rmq.COMMIT
		}
		return rmq.ROLLBACK
	}}
	producer, err := rmq.NewProducer(config(""), rmq.WithTopics(topic), rmq.WithTransactionChecker(checker))
	must(err)
	must(producer.Start())
	defer producer.GracefulStop()
	for _, payment := range payments {
		transaction := producer.BeginTransaction()
		_, err := producer.SendWithTransaction(ctx, &rmq.Message{Topic: topic, Body: []byte(payment)}, transaction)
		must(err)
		if payment == "declined" {
			must(transaction.RollBack())
		} else {
			booked.Store(payment, true)
			must(transaction.Commit())
		}
	}
}

// retrying repeats a call, because the library's own retries can run out before it has reconnected.
func retrying(call func() error) {
	err := call()
	for attempt := 1; err != nil && attempt < 90; attempt++ {
		log.Println("retrying:", err)
		time.Sleep(time.Second)
		err = call()
	}
	must(err)
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
