/** `npm run bench -- NAME [options]`: runs one benchmark. */
import { exitOnSignals } from '../harness/processes.ts'

const BENCHES: readonly (readonly [name: string, what: string])[] = [
  [
    'compare',
    'sends beside NATS and Apache RocketMQ (--peers nats,apache --nats FILE --jars DIR --out FILE --rounds 3)',
  ],
  [
    'compare --job',
    'sends with consumers beside NATS and Kafka (--peers nats,kafka|none --rows flow,fan-out,latency,backlog,clients --nats FILE --kafka-jars DIR --push-jars DIR --kafka-warm 75 --java-warm 20 --backlog 60000 --out FILE)',
  ],
  [
    'compare --stock',
    'stock clients beside Apache RocketMQ or another build (--clients java-classic,java-grpc,go-grpc --rows flow,latency,idle --apache sync-flush|controller|dledger|none --apache-warm 60 --consumer-threads N --round-trips 0.5,2 --baseline DIR --node FILE --baseline-node FILE --profile DIR --out FILE)',
  ],
  [
    'client',
    'the TypeScript client beside nats.js (--nats FILE --rows sends,handled,burst --out FILE --warm 3 --seconds 3 --rounds 3)',
  ],
  [
    'spread',
    "the leader's CPU and bytes per delivery with consumers on all members (--baseline DIR [--commit REF] --rows flow,backlog --out FILE)",
  ],
  ['chart', 'the chart and the table of docs/benchmarks.md, from docs/images/peers.json'],
  [
    'counts',
    'calls, allocations and system calls per message against the record (--write --files N --rows NAMES)',
  ],
  [
    'floor',
    'sends and deliveries beside the least that Node can do (--nats FILE --baseline DIR [--commit REF] --rows single,sync,batch,flow,fan-out,backlog --out FILE --warm 10 --seconds 2 --rounds 3)',
  ],
  [
    'cost',
    'CPU against an earlier build under the same paced load at once (--baseline DIR [--commit REF] --rows NAMES --warm 10 --seconds 2 --rounds 6)',
  ],
  [
    'transports',
    'send rate of three members on each gRPC transport, and their ratio (--seconds 4 --rounds 3)',
  ],
  [
    'security',
    'send rate with authentication, and with all TLS, relative to an open group (--seconds 4 --rounds 3)',
  ],
  [
    'ledger',
    'AppendStream of a ledger against three files with fdatasync: rate, latency, CPU (--seconds 4 --rounds 3)',
  ],
  [
    'replica',
    'key-value writes and election handovers beside the etcd on the PATH (--rows writes,handover --out FILE --warm 1 --seconds 3 --rounds 3)',
  ],
  [
    'receive',
    'receive and acknowledge against send, together, and end to end latency (--seconds 30 --rounds 3)',
  ],
  [
    'regression',
    'one group against an earlier build (--baseline DIR [--commit REF] --rows send,sync,batch,classic,flow,paced --profile DIR --seconds 3 --rounds 7)',
  ],
  ['groups', 'CPU of a send through another broker group against a follower (--seconds 3 --rounds 7)'],
  ['group-count', 'CPU of a send with the load on 1, 2 and 4 groups (--seconds 3 --rounds 5)'],
  [
    'classic',
    'a Java send load against Apache RocketMQ (--jars DIR --send async|sync --apache dledger,sync-flush|none --profile FILE)',
  ],
  [
    'classic-failover',
    'failed sends and pauses of Java clients (--jars DIR --subjects default,alias,stable,apache,controller --faults transfer,restart,kill --out FILE)',
  ],
  [
    'mqtt',
    'MQTT: QoS 1 rates, log per delivery, memory per connection (--rows rates,log,idle --nats FILE --clients 10000 --seconds 5 --rounds 3 --after 75)',
  ],
  [
    'jms',
    'persistent JMS sends with consumption against ActiveMQ Artemis (--seconds 4 --rounds 3 --warm 30 --buffer-micros 100 --profile DIR)',
  ],
  ['http', 'single sends over HTTP relative to gRPC (--seconds 3 --rounds 3)'],
  ['quotas', 'the rate of a tenant beside one that offers ten times its quota (--seconds 5 --rounds 3)'],
  [
    'fair-queue',
    "tenants' delay in a wildcard group beside one tenant's backlog (--backlog 1000000 --seconds 5 --rounds 3)",
  ],
  [
    'delivery-limits',
    "a group's achieved rate over its limit, and the cost of a limit (--seconds 20 --rounds 3)",
  ],
  ['capacity', 'CPU, disk and network per message, by body size (--seconds 3 --rounds 3)'],
  ['queues', 'the same load over 8 and over 10,048 queues (--seconds 5 --rounds 3)'],
  [
    'sustained',
    'send, receive, acknowledge and query while retention deletes (--minutes 20 --interval 60 --after 60 --rate N --batch 1 --topics 1 --megabytes 512 --baseline DIR)',
  ],
  [
    'scale',
    'a million timers and keys, a backlog of 10 million, minutes (--timers N --keys N --backlog N --folder PATH)',
  ],
  [
    'backlog',
    'one member with 100 million small messages: start, memory, rates (--folder KEPT --messages N --size 64 --seconds 10 --drain N --fill-only)',
  ],
  ['failover', 'kill -9 of the leader under load: time without an accepted send (--rounds 10)'],
  [
    'holder-exit',
    'kill -9 of a member: time until its wills are published and its JMS clients resume (--rounds 3)',
  ],
  ['restart', 'time until a node with much log serves again after kill -9 (--rounds 3 --megabytes 1024)'],
  [
    'catch-up',
    'a new member gets the log under load, one that was away at full load: MB/s, memory (--megabytes 1024)',
  ],
  [
    'standby',
    'standbys behind 50 ms: CPU of the first site, recovery point, link bytes, a slow link (--seconds 3 --rounds 3 --warm 4)',
  ],
  [
    'memory-limit',
    'overloads of members with a memory limit (--megabytes 512 --cgroup DIR --seconds 10 --small-seconds 150 --only NAMES)',
  ],
  ['idle', 'memory when idle, at the peak of a burst and after it (--seconds 10 --after 300 --baseline DIR)'],
  [
    'startup',
    'time and CPU of commands and of the start of a member against `node -e 0` (--rounds 11 --baseline DIR)',
  ],
  ['dev', 'ready time against `node -e 0` and memory of `dev --ephemeral`, and twenty at once (--rounds 11)'],
  ['scan', 'CPU of the scan of a send with the WebAssembly kernel against JavaScript alone'],
  ['subscriptions', 'memory, upgrade time and retention work of 100,000 subscriptions'],
  ['machine', 'commands that the state machine applies a second'],
]

// The benchmark parses the remaining arguments.
const [name = ''] = process.argv.splice(2, 1)
if (!BENCHES.some(([known]) => known === name)) {
  console.error('npm run bench -- NAME [--seconds N] [--rounds N] [--warm N] [--folder PATH]')
  for (const [known, what] of BENCHES) console.error(`  ${known.padEnd(18)}${what}`)
  process.exit(2)
}
exitOnSignals()
await import(`./${name}.js`)
