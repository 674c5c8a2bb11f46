//go:build old

// The parts of the agent that differ for version 2.1.1.
package main

import (
	"context"

	"github.com/apache/rocketmq-client-go/v2/primitive"
)

func (s selector) Select(m *primitive.Message, queues []*primitive.MessageQueue) *primitive.MessageQueue {
	return s.of(m).Select(m, queues)
}

// complete sets the queue of a delivery and the topic of a retry, as the library does from version 2.1.2.
func complete(ctx context.Context, m *primitive.MessageExt) {
	delivery, _ := primitive.GetConsumerCtx(ctx)
	m.Queue = delivery.MQ
	if m.Topic == "%RETRY%"+delivery.ConsumerGroup {
		m.Topic = m.GetProperty(primitive.PropertyRetryTopic)
	}
}

func newPullConsumer(request) client {
	panic("version 2.1.1 has no pull consumer")
}
