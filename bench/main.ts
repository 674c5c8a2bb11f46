/** `npm run bench -- NAME [options]`: runs one benchmark. */
import { exitOnSignals } from '../harness/processes.ts'

const BENCHES: readonly (readonly [name: string, folder: string, what: string])[] = [
  [
    'compare --stock',
    'compare',
    'stock clients beside Apache RocketMQ (--clients java-classic,java-grpc,go-grpc --rows flow,latency --apache sync-flush|controller|none --apache-warm 60 --consumer-threads N --round-trips 0.5,2 --node FILE --profile DIR)',
  ],
  [
    'compare --job',
    'compare',
    'sends with consumers beside NATS and Kafka (--peers nats,kafka|none --rows flow,fan-out,latency,backlog --nats FILE --kafka-jars DIR --kafka-warm 75 --backlog 60000)',
  ],
  [
    'client',
    'client',
    'the TypeScript client beside nats.js (--nats FILE --rows sends,handled,burst --warm 3 --seconds 3 --rounds 3)',
  ],
  ['failover', 'lifecycle', 'kill -9 of the leader under load: time without an accepted send (--rounds 10)'],
  [
    'classic-failover',
    'classic',
    'failed sends and pauses of Java clients (--jars DIR --subjects default,alias,stable,controller --faults transfer,restart,kill)',
  ],
  ['http', 'transports', 'single sends over HTTP relative to gRPC (--seconds 3 --rounds 3)'],
  ['mqtt', 'mqtt', 'QoS 1 deliveries, optionally beside NATS (--nats FILE --seconds 5 --rounds 3)'],
  [
    'jms',
    'jms',
    'persistent JMS sends with consumption against ActiveMQ Artemis (--seconds 4 --rounds 3 --warm 30 --buffer-micros 100 --profile DIR)',
  ],
  ['capacity', 'scale', 'CPU, disk and network per message, by body size (--seconds 3 --rounds 3)'],
  ['queues', 'scale', 'the same load over 8 and over 10,048 queues (--seconds 5 --rounds 3)'],
  [
    'fair-queue',
    'scale',
    "tenants' delay in a wildcard group beside one tenant's backlog (--backlog 1000000 --seconds 5 --rounds 3)",
  ],
  [
    'sustained',
    'scale',
    'send, receive, acknowledge and query while retention deletes (--minutes 20 --interval 60 --after 60 --rate N --batch 1 --topics 1 --megabytes 512)',
  ],
  [
    'backlog',
    'scale',
    'one member with 100 million small messages: start, memory, rates (--folder KEPT --messages N --size 64 --seconds 10 --drain N --fill-only)',
  ],
  [
    'standby',
    'standby',
    'standbys behind 50 ms: CPU of the first site, recovery point, link bytes, a slow link (--seconds 3 --rounds 3 --warm 4)',
  ],
  [
    'dev',
    'lifecycle',
    'ready time against `node -e 0` and memory of `dev --ephemeral`, and twenty at once (--rounds 11)',
  ],
  [
    'counts',
    'counts',
    'calls, allocations and system calls per message against the record (--write --files N --rows NAMES)',
  ],
  [
    'cost',
    'counts',
    'CPU against an earlier build under the same paced load at once (--baseline DIR [--commit REF] --rows NAMES --warm 10 --seconds 2 --rounds 6)',
  ],
  [
    'memory-limit',
    'memory',
    'overloads of members with a memory limit (--megabytes 512 --cgroup DIR --seconds 10 --small-seconds 150 --only NAMES)',
  ],
  [
    'transports',
    'transports',
    'send rate of three members on each gRPC transport, and their ratio (--seconds 4 --rounds 3)',
  ],
]

// The benchmark parses the remaining arguments.
const [name = ''] = process.argv.splice(2, 1)
const [, folder] = BENCHES.find(([known]) => known.split(' ')[0] === name) ?? []
if (folder === undefined) {
  console.error('npm run bench -- NAME [--seconds N] [--rounds N] [--warm N] [--folder PATH] [--out FILE]')
  for (const [known, , what] of BENCHES) console.error(`  ${known.padEnd(18)}${what}`)
  process.exit(2)
}
exitOnSignals()
await import(`./${folder}/${name}.ts`)
