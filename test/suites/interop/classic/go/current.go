//go:build !old

// The parts of the agent that need version 2.1.2.
package main

import (
	"context"
	"time"

	rocketmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
)

func (s selector) Select(m *primitive.Message, queues []*primitive.MessageQueue, lastBroker string) *primitive.MessageQueue {
	return s.of(m).Select(m, queues, lastBroker)
}

// complete has nothing to add in this version.
func complete(context.Context, *primitive.MessageExt) {}

type poller struct {
	rocketmq.PullConsumer
	stop chan struct{}
}

func (p poller) Shutdown() error {
	p.stop <- struct{}{}
	return p.PullConsumer.Shutdown()
}

func newPullConsumer(r request) client {
	p := poller{must(rocketmq.NewPullConsumer(consumerOptions(r)...)), make(chan struct{})}
	check(p.Subscribe(r.Topic, filter(r)))
	check(p.Start())
	go func() {
		for {
			select {
			case <-p.stop:
				return
			default:
			}
			if batch, err := p.Poll(context.Background(), 200*time.Millisecond); err == nil {
				for _, m := range batch.GetMsgList() {
					report("message", r.Name, m)
				}
				p.ACK(context.Background(), batch, consumer.ConsumeSuccess)
			}
		}
	}()
	return p
}
