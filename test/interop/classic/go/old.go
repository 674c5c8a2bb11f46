//go:build old

// The parts of the agent that differ for version 2.1.1.
package main

import "github.com/apache/rocketmq-client-go/v2/primitive"

func (s selector) Select(m *primitive.Message, queues []*primitive.MessageQueue) *primitive.MessageQueue {
	return s.of(m).Select(m, queues)
}

func newPullConsumer(request) client {
	panic("version 2.1.1 has no pull consumer")
}
