/** `npm run bench -- NAME [options]`: runs one bench as a process of its own. */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { benchProgram } from './children.ts'

const BENCHES: readonly (readonly [name: string, what: string])[] = [
  [
    'compare',
    'beside NATS and Apache RocketMQ (--peers nats,apache --nats FILE --jars DIR --out FILE --rounds 3)',
  ],
  ['chart', 'the chart and the table of docs/benchmarks.md, from docs/images/peers.json'],
  [
    'send',
    'SendMessage against a no-op server: rate, latency, CPU (--seconds 5 --rounds 3 --through leader|all)',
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
    'receive',
    'receive and acknowledge against send, together, and end to end latency (--seconds 30 --rounds 3)',
  ],
  [
    'regression',
    'one group against an earlier build (--baseline DIR [--commit REF] --rows send,batch,flow,paced --profile DIR --seconds 3 --rounds 7)',
  ],
  ['groups', 'CPU of a send through another broker group against a follower (--seconds 3 --rounds 7)'],
  [
    'classic',
    'a Java send load against Apache RocketMQ (--jars DIR --send async|sync --apache dledger,sync-flush|none --profile FILE)',
  ],
  [
    'classic-failover',
    'failed sends and pauses of Java clients (--jars DIR --subjects default,alias,stable,apache --faults transfer,restart,kill)',
  ],
  [
    'console',
    'send rate and CPU with an open console and scrapes, against without (--seconds 10 --rounds 7 --topics 1)',
  ],
  ['capacity', 'CPU, disk and network per message, by body size (--seconds 3 --rounds 3)'],
  ['queues', 'the same load over 8 and over 10,048 queues (--seconds 5 --rounds 3)'],
  ['parked', 'CPU of 5,000 receivers that wait in an idle group (--seconds 40)'],
  [
    'scale',
    'a million timers and keys, a backlog of 10 million, minutes (--timers N --keys N --backlog N --folder PATH)',
  ],
  [
    'backlog',
    'restart, consumption and memory at 100 against 10 million messages, 14 GB (--small N --large N --folder PATH)',
  ],
  ['failover', 'kill -9 of the leader under load: time without an accepted send (--rounds 10)'],
  ['restart', 'time until a node with much log serves again after kill -9 (--rounds 3 --megabytes 1024)'],
  [
    'catch-up',
    'a new member gets the log under load, one that was away at full load: MB/s, memory (--megabytes 1024)',
  ],
  ['frozen', 'what a follower that is stopped for 30 seconds costs the others (--seconds 30)'],
  [
    'memory-limit',
    'overloads of members with a memory limit (--megabytes 512 --cgroup DIR --seconds 10 --small-seconds 150 --only NAMES)',
  ],
  ['idle', 'memory and CPU of idle nodes (--seconds 10)'],
  ['fifo', 'other message groups behind a million messages of a blocked one, CPU (--blocked N --others N)'],
  ['machine', 'commands that the state machine applies a second'],
  ['timers', 'delayed messages: memory of a million, time to load them, lateness (--seconds 10)'],
  [
    'redelivery',
    'how late messages come again after their invisible time, as receivers see it (--seconds 10)',
  ],
  ['name-server', 'route queries and registrations with 100 groups and 10,000 topics, relative to one group'],
  ['cut', 'cutting a request and joining a delivery'],
  ['filter', 'tag and SQL filters: what one message costs'],
  ['objects', 'ways to make a small object: why the hot paths spread last and fields are set, not defined'],
  ['peers', 'bytes and entries between members a second'],
]

const [name = '', ...args] = process.argv.slice(2)
if (!BENCHES.some(([known]) => known === name) || !existsSync(benchProgram(name))) {
  console.error('npm run bench -- NAME [--seconds N] [--rounds N] [--warm N] [--folder PATH]')
  for (const [known, what] of BENCHES) console.error(`  ${known.padEnd(18)}${what}`)
  process.exit(2)
}
const { status } = spawnSync(process.execPath, [benchProgram(name), ...args], { stdio: 'inherit' })
process.exit(status ?? 1)
