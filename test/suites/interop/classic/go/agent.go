// The agent for rocketmq-client-go/v2. It speaks the line protocol of test/suites/interop/agents.md.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	rocketmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

// Generous, because test machines are loaded.
const timeout = 15 * time.Second

type outgoing struct {
	Body, Tag  string
	Keys       []string
	Properties map[string]string
	Flag       int32
	DelayLevel int
	DeliverAt  int64
}

type request struct {
	N                                            int
	Op, Name, Group, Topic, AccessKey, SecretKey string
	Check, Mode, Key, End                        string
	Messages                                     []outgoing
	Kind, Strategy, From, Expression             string
	Sql, Broadcast, Reply, Trace, DefaultTimeout bool
	MaxRetries                                   int32
	RetryLevel                                   int
	Timestamp                                    int64
}

type fields = map[string]any

type client interface{ Shutdown() error }

var (
	clients     sync.Map
	assignments sync.Map
	output      sync.Mutex
)

func main() {
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 64<<20)
	for lines.Scan() {
		r := request{Expression: "*", From: "first", MaxRetries: -1}
		check(json.Unmarshal(lines.Bytes(), &r))
		go func() {
			defer func() {
				if failure := recover(); failure != nil {
					say(fields{"n": r.N, "error": fmt.Sprint(failure)})
				}
			}()
			say(fields{"n": r.N, "ok": run(r)})
		}()
	}
}

func run(r request) any {
	switch r.Op {
	case "producer":
		clients.Store(r.Name, newProducer(r))
	case "consumer":
		if r.Kind == "pull" {
			clients.Store(r.Name, newPullConsumer(r))
		} else {
			clients.Store(r.Name, newPushConsumer(r))
		}
	case "send":
		return send(r)
	case "assigned":
		if queues, found := assignments.Load(r.Name); found {
			return queues
		}
		return []string{}
	case "stop":
		running, _ := clients.LoadAndDelete(r.Name)
		check(running.(client).Shutdown())
	default:
		panic("unknown operation " + r.Op)
	}
	return fields{}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func say(line fields) {
	output.Lock()
	defer output.Unlock()
	fmt.Println(string(must(json.Marshal(line))))
}

func resolver() primitive.NsResolver {
	return primitive.NewPassthroughResolver([]string{os.Args[1]})
}

func credentials(r request) primitive.Credentials {
	return primitive.Credentials{AccessKey: r.AccessKey, SecretKey: r.SecretKey}
}

func tracing(r request) *primitive.TraceConfig {
	return &primitive.TraceConfig{GroupName: r.Group, Access: primitive.Local, Resolver: resolver(), Credentials: credentials(r)}
}

func queueName(queue *primitive.MessageQueue) string {
	return fmt.Sprintf("%s/%d", queue.BrokerName, queue.QueueId)
}

// report emits an event. It returns false for as many deliveries as the `fail` property specifies.
func report(event, name string, m *primitive.MessageExt) bool {
	line := fields{
		"event": event, "consumer": name, "at": time.Now().UnixMilli(),
		"id": m.MsgId, "topic": m.Topic, "body": string(m.Body), "tag": m.GetTags(), "keys": strings.Fields(m.GetKeys()),
		"flag": m.Flag, "properties": m.GetProperties(), "attempt": m.ReconsumeTimes + 1, "offset": m.QueueOffset,
	}
	if m.Queue != nil {
		line["queue"] = queueName(m.Queue)
	}
	say(line)
	failures, _ := strconv.Atoi(m.GetProperty("fail"))
	return int(m.ReconsumeTimes) >= failures
}

type transactions struct{ request }

var states = map[string]primitive.LocalTransactionState{
	"commit": primitive.CommitMessageState, "rollback": primitive.RollbackMessageState, "unknown": primitive.UnknowState,
}

func (t transactions) ExecuteLocalTransaction(m *primitive.Message) primitive.LocalTransactionState {
	return states[m.GetProperty("end")]
}

func (t transactions) CheckLocalTransaction(m *primitive.MessageExt) primitive.LocalTransactionState {
	report("check", t.Name, m)
	return states[t.Check]
}

// selector hashes the sharding key of a message that has one, and otherwise takes the queues in turn.
type selector struct{ hash, roundRobin producer.QueueSelector }

func (s selector) of(m *primitive.Message) producer.QueueSelector {
	if m.GetShardingKey() != "" {
		return s.hash
	}
	return s.roundRobin
}

func newProducer(r request) client {
	options := []producer.Option{
		producer.WithNsResolver(resolver()), producer.WithGroupName(r.Group), producer.WithInstanceName(r.Name),
		producer.WithCredentials(credentials(r)),
		producer.WithQueueSelector(selector{producer.NewHashQueueSelector(), producer.NewRoundRobinQueueSelector()}),
	}
	if !r.DefaultTimeout {
		options = append(options, producer.WithSendMsgTimeout(timeout))
	}
	if r.Trace {
		options = append(options, producer.WithTrace(tracing(r)))
	}
	if r.Check != "" {
		p := must(rocketmq.NewTransactionProducer(transactions{r}, options...))
		check(p.Start())
		return p
	}
	p := must(rocketmq.NewProducer(options...))
	check(p.Start())
	return p
}

func newMessage(topic string, o outgoing) *primitive.Message {
	m := primitive.NewMessage(topic, []byte(o.Body))
	m.Flag = o.Flag
	m.WithTag(o.Tag).WithKeys(o.Keys)
	for key, value := range o.Properties {
		m.WithProperty(key, value)
	}
	if o.DelayLevel > 0 {
		m.WithDelayTimeLevel(o.DelayLevel)
	}
	if o.DeliverAt > 0 {
		m.WithProperty("TIMER_DELIVER_MS", strconv.FormatInt(o.DeliverAt, 10))
	}
	return m
}

func receipt(result *primitive.SendResult) fields {
	if result.Status != primitive.SendOK {
		panic(result.String())
	}
	return fields{"id": result.MsgID, "offsetId": result.OffsetMsgID, "queue": queueName(result.MessageQueue), "offset": result.QueueOffset}
}

func send(r request) fields {
	ctx := context.Background()
	var messages []*primitive.Message
	for _, o := range r.Messages {
		messages = append(messages, newMessage(r.Topic, o))
	}
	running, _ := clients.Load(r.Name)
	if r.Mode == "transaction" {
		messages[0].WithProperty("end", r.End)
		return receipt(must(running.(rocketmq.TransactionProducer).SendMessageInTransaction(ctx, messages[0])).SendResult)
	}
	p := running.(rocketmq.Producer)
	switch r.Mode {
	case "async":
		var result *primitive.SendResult
		done := make(chan error, 1)
		check(p.SendAsync(ctx, func(_ context.Context, sent *primitive.SendResult, err error) {
			result = sent
			done <- err
		}, messages...))
		check(<-done)
		return receipt(result)
	case "oneway":
		check(p.SendOneWay(ctx, messages...))
		return fields{}
	case "request":
		return fields{"reply": string(must(p.Request(ctx, timeout, messages[0])).Body)}
	case "selector":
		messages[0].WithShardingKey(r.Key)
	case "twice":
		must(p.SendSync(ctx, messages...))
	}
	return receipt(must(p.SendSync(ctx, messages...)))
}

func consumerOptions(r request) []consumer.Option {
	allocate := consumer.AllocateByAveragely
	if r.Strategy == "circle" {
		allocate = consumer.AllocateByAveragelyCircle
	}
	from := map[string]consumer.ConsumeFromWhere{
		"first": consumer.ConsumeFromFirstOffset, "last": consumer.ConsumeFromLastOffset, "timestamp": consumer.ConsumeFromTimestamp,
	}
	options := []consumer.Option{
		consumer.WithNsResolver(resolver()), consumer.WithGroupName(r.Group), consumer.WithInstance(r.Name),
		consumer.WithCredentials(credentials(r)), consumer.WithConsumerOrder(r.Kind == "orderly"),
		consumer.WithMaxReconsumeTimes(r.MaxRetries), consumer.WithConsumeFromWhere(from[r.From]),
		consumer.WithConsumeTimestamp(time.UnixMilli(r.Timestamp).UTC().Format("20060102150405")),
		consumer.WithStrategy(func(group, id string, queues []*primitive.MessageQueue, ids []string) []*primitive.MessageQueue {
			own := allocate(group, id, queues, ids)
			if len(queues) > 0 && queues[0].Topic == r.Topic {
				names := []string{}
				for _, queue := range own {
					names = append(names, queueName(queue))
				}
				assignments.Store(r.Name, names)
			}
			return own
		}),
	}
	if r.Broadcast {
		options = append(options, consumer.WithConsumerModel(consumer.BroadCasting))
	}
	if r.Trace {
		options = append(options, consumer.WithTrace(tracing(r)))
	}
	return options
}

func filter(r request) consumer.MessageSelector {
	if r.Sql {
		return consumer.MessageSelector{Type: consumer.SQL92, Expression: r.Expression}
	}
	return consumer.MessageSelector{Type: consumer.TAG, Expression: r.Expression}
}

func newPushConsumer(r request) client {
	var responder rocketmq.Producer
	if r.Reply {
		responder = newProducer(request{Name: r.Name + "-responder", Group: r.Group, AccessKey: r.AccessKey, SecretKey: r.SecretKey}).(rocketmq.Producer)
	}
	c := must(rocketmq.NewPushConsumer(consumerOptions(r)...))
	check(c.Subscribe(r.Topic, filter(r), func(ctx context.Context, messages ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		m := messages[0]
		complete(ctx, m)
		if responder != nil {
			reply, err := consumer.CreateReplyMessage(m, nil)
			if err == nil {
				// CreateReplyMessage drops the body that it is given.
				reply.Body = append([]byte("re: "), m.Body...)
				_, err = responder.SendSync(ctx, reply)
			}
			if err != nil {
				fmt.Fprintln(os.Stderr, "reply failed:", err)
			}
		}
		if report("message", r.Name, m) {
			return consumer.ConsumeSuccess, nil
		}
		if r.Kind == "orderly" {
			return consumer.SuspendCurrentQueueAMoment, nil
		}
		if concurrent, found := primitive.GetConcurrentlyCtx(ctx); found {
			concurrent.DelayLevelWhenNextConsume = r.RetryLevel
		}
		return consumer.ConsumeRetryLater, nil
	}))
	check(c.Start())
	return c
}
