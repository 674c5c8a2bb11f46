// The gRPC client, and a broker in a container with a random port. Run it with `go test`.
package orders

import (
	"bufio"
	"crypto/rand"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
	"github.com/apache/rocketmq-clients/golang/v5/credentials"
)

// startBroker returns the endpoint of a broker that ends with the test.
func startBroker(t *testing.T) string {
	name := "dledger-" + rand.Text()
	broker := exec.Command("docker", "run", "--rm", "--name", name, "-p", "127.0.0.1::8081", "dledger:local",
		"dledger", "dev", "--ephemeral", "--host", "0.0.0.0", "--port", "8081", "--json", "--topic", "orders")
	broker.Stderr = os.Stderr
	output, err := broker.StdoutPipe()
	must(t, err)
	must(t, broker.Start())
	t.Cleanup(func() {
		must(t, exec.Command("docker", "stop", name).Run())
		must(t, broker.Wait())
	})
	_, err = bufio.NewReader(output).ReadString('\n') // The broker prints one line when it is ready.
	must(t, err)
	endpoint, err := exec.Command("docker", "port", name, "8081").Output()
	must(t, err)
	return strings.TrimSpace(string(endpoint))
}

func TestAnOrderArrives(t *testing.T) {
	config := &rmq.Config{Endpoint: startBroker(t), ConsumerGroup: "billing", Credentials: &credentials.SessionCredentials{}}
	producer, err := rmq.NewProducer(config, rmq.WithTopics("orders"))
	must(t, err)
	must(t, producer.Start())
	defer producer.GracefulStop()
	consumer, err := rmq.NewSimpleConsumer(config, rmq.WithSimpleAwaitDuration(20*time.Second),
		rmq.WithSimpleSubscriptionExpressions(map[string]*rmq.FilterExpression{"orders": rmq.SUB_ALL}))
	must(t, err)
	must(t, consumer.Start())
	defer consumer.GracefulStop()

	_, err = producer.Send(t.Context(), &rmq.Message{Topic: "orders", Body: []byte("order 1")})
	must(t, err)

	messages, err := consumer.Receive(t.Context(), 1, 30*time.Second)
	must(t, err)
	if len(messages) != 1 || string(messages[0].GetBody()) != "order 1" {
		t.Fatalf("received %v", messages)
	}
	must(t, consumer.Ack(t.Context(), messages[0]))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
