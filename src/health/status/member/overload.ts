/** The limits that protect a member from its clients, and how `status` and the metrics report them. */
import { mebibytes } from '../../../base/memory/memory-plan.ts'
import type { Clock, Logger } from '../../../base/ports.ts'
import type { Family } from '../../../observe/prometheus.ts'
import { ByteBudget } from '../../../rpc/limits/byte-budget.ts'
import { ConnectionLimit } from '../../../rpc/limits/connection-limit.ts'
import { type Descriptors, processDescriptors } from '../../../rpc/limits/file-descriptors.ts'
import { RefusalLog } from '../../../rpc/limits/refusal-log.ts'

const PREFIX = 'rocketmq_dledger_'

/** The memory budget and the connection limits that all listeners of a member share. */
export class Overload {
  readonly budget: ByteBudget
  readonly connections: ConnectionLimit
  readonly peerRefusals: RefusalLog
  readonly metricsRefusals: RefusalLog

  constructor(
    memoryBytes: number,
    clock: Clock,
    logger: Logger,
    descriptors: Descriptors = processDescriptors(),
  ) {
    this.budget = new ByteBudget(memoryBytes, clock, logger)
    this.connections = new ConnectionLimit({ descriptors, clock, logger, hasOverflow: true })
    this.peerRefusals = new RefusalLog(clock, logger, 'unidentified connection to the peer port closed')
    this.metricsRefusals = new RefusalLog(clock, logger, 'connection to the metrics port closed')
  }

  /** A sentence with a remedy for each limit that refused something in the last minute. */
  problems(): string[] {
    const { budget, connections } = this
    const problems: string[] = []
    for (const [listener, limit] of this.#limits) {
      if (!limit.refused.isRecent) continue
      const raise = limit === connections ? '' : `, or raise ${listener}.connectionsMax`
      const remedy = limit.isBoundByDescriptors
        ? `raise the open file limit (ulimit -n is ${limit.descriptorLimit}, storage and peers use ${limit.ownDescriptors})`
        : `spread the clients over more members${raise}`
      problems.push(
        `${listener} connections were refused in the last minute (${limit.refused.total} since the start; ${limit.count} of ${limit.max} are open): ${remedy}`,
      )
    }
    if (budget.refused.isRecent || budget.evicted.isRecent) {
      problems.push(
        `client calls exceeded their ${mebibytes(budget.limitBytes)} of memory in the last minute (${budget.refused.total} refused and ${budget.evicted.total} stalled calls evicted since the start): make fewer large calls at once, stop any clients that do not finish sending or reading, or raise clients.memoryBytes`,
      )
    }
    for (const [port, refusals] of [
      ['peer', this.peerRefusals],
      ['metrics', this.metricsRefusals],
    ] as const) {
      if (!refusals.isRecent) continue
      problems.push(
        `the ${port} port had too many connections in the last minute (${refusals.total} closed since the start): find what connects to it, or restrict it with a firewall`,
      )
    }
    return problems
  }

  metrics(): readonly Family[] {
    const { budget, connections } = this
    const { descriptorLimit } = connections
    const byListener = (name: string, help: string, key: 'count' | 'max'): Family => ({
      type: 'gauge',
      name: `${PREFIX}${name}`,
      help,
      samples: this.#limits.map(([listener, limit]) => ({ labels: { listener }, value: limit[key] })),
    })
    return [
      gauge('client_connections', 'Open client connections.', connections.count),
      gauge('client_connections_max', 'The limit of client connections.', connections.max),
      byListener('listener_connections', 'Open connections under each connection limit.', 'count'),
      byListener('listener_connections_max', 'Each connection limit.', 'max'),
      gauge(
        'descriptors_max',
        'The open file limit of the process; 0 without one.',
        Number.isFinite(descriptorLimit) ? descriptorLimit : 0,
      ),
      gauge('descriptors_own', 'Open descriptors other than client connections.', connections.ownDescriptors),
      counter('refused_connections_total', 'Connections beyond the limit of a listener.', 'listener', {
        ...Object.fromEntries(this.#limits.map(([listener, { refused }]) => [listener, refused])),
        peer: this.peerRefusals,
        metrics: this.metricsRefusals,
      }),
      gauge('client_memory_bytes', 'Bytes held for client calls, inbound and outbound.', budget.usedBytes),
      gauge(
        'client_memory_max_bytes',
        'The memory budget for client calls: clients.memoryBytes.',
        budget.limitBytes,
      ),
      gauge('client_memory_waiting_reads', 'Log reads that wait for the budget.', budget.waitingReads),
      counter('client_memory_rejections_total', 'Calls that the budget ended.', 'reason', {
        refused: budget.refused,
        evicted: budget.evicted,
      }),
    ]
  }

  get #limits(): (readonly [listener: string, limit: ConnectionLimit])[] {
    return [['client', this.connections], ...this.connections.shares]
  }
}

function gauge(name: string, help: string, value: number): Family {
  return { type: 'gauge', name: `${PREFIX}${name}`, help, samples: [{ value }] }
}

function counter(
  name: string,
  help: string,
  label: string,
  logs: Readonly<Record<string, RefusalLog>>,
): Family {
  const samples = Object.entries(logs).map(([key, { total }]) => ({ labels: { [label]: key }, value: total }))
  return { type: 'counter', name: `${PREFIX}${name}`, help, samples }
}
