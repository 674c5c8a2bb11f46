/** Builds the operations that every protocol shares, and the leader's jobs that maintain their state. */
import { UserMaintenance } from '../access/user-maintenance.ts'
import { Activation } from '../activation.ts'
import { BulkDriver } from '../bulk-driver.ts'
import { NameResolver } from '../catalog/name-resolver.ts'
import { ForkKeeper } from '../classic/fork-keeper.ts'
import { readForks } from '../classic/forks.ts'
import { OffsetFences } from '../classic/offset-fences.ts'
import { RecentResets } from '../classic/recent-resets.ts'
import { Arrivals } from '../consume/receive/arrivals.ts'
import { PullPacer } from '../consume/offsets/pull-pacer.ts'
import { DeadLetters } from '../consume/settle/dead-letter-operations.ts'
import { QueueReads } from '../consume/offsets/offset-operations.ts'
import { OffsetReset } from '../consume/offsets/offset-reset.ts'
import { Forwarder } from '../forward/forwarder.ts'
import { ledgerSweeperJob } from '../ledger/sweeper.ts'
import { WriterKeeper } from '../ledger/writer-keeper.ts'
import { LiteCleanup } from '../lite/lite-cleanup.ts'
import { LiteOperations } from '../lite/lite-operations.ts'
import { WildcardPositions } from '../lite/wildcard-positions.ts'
import { Operations } from '../operations.ts'
import { MessageRecall } from '../timer/recall.ts'
import { TransactionChecker } from '../transaction/transaction-checker.ts'
import { TransactionMover } from '../transaction/transaction-mover.ts'
import type { Delivery } from './delivery.ts'
import type { Foundation } from './foundation.ts'
import type { RetentionParts } from './retention.ts'

export interface OperationParts {
  readonly activation: Activation
  readonly checker: TransactionChecker
  readonly names: NameResolver
  readonly arrivals: Arrivals
  readonly resets: RecentResets
  readonly fences: OffsetFences
  readonly queueReads: QueueReads
  readonly deadLetters: DeadLetters
  readonly offsetReset: OffsetReset
  readonly lite: LiteOperations
  readonly delays: MessageRecall
  readonly operations: Operations
  readonly ledgerWriters: WriterKeeper
}

type Earlier = Foundation & Delivery & RetentionParts

export function wireOperations(parts: Earlier): OperationParts {
  const { options, context, settings, matcher, traffic, protocols, receivers, time, uses } = parts
  const { activation, checker } = addMaintenance(parts)
  const names = new NameResolver({
    ...context,
    settings,
    space: parts.groupSpace,
    peers: () => options.host.groupPeers(),
    sync: parts.sync,
    creationRefusal: (user, creation) => options.host.creationRefusal?.({ user, peerAddress: '' }, creation),
  })
  const arrivals = new Arrivals(parts.clientClock)
  parts.filters.onChanged = (topicId) => {
    receivers.arrived(new Set([topicId]))
    arrivals.arrived([topicId])
  }
  const resets = new RecentResets(context)
  const fences = wireFences(parts)
  const queueReads = new QueueReads({
    ...context,
    matcher,
    names,
    uses,
    arrivals,
    limits: parts.limits,
    pacer: new PullPacer(context.clock, options.activeMs ?? (() => 0)),
    traffic,
    protocols,
    fences,
  })
  const deadLetters = new DeadLetters({ ...context, names })
  const lite = new LiteOperations({ ...context, names, receivers })
  parts.jobs.add('leader', new WildcardPositions({ ...context, lite }))
  const offsetReset = new OffsetReset({ ...context, names, resets, arrivals, lite })
  const delays = new MessageRecall({ ...context, metrics: parts.timerMetrics })
  const hasPredecessor = (): boolean => options.foundedAt !== undefined || context.view.forks.length > 0
  const ledgerWriters = new WriterKeeper({
    ...context,
    writers: options.ledgers.writers,
    timeWithLeader: () => time.timeWithLeader(),
    clusterId: options.clusterId ?? '',
    hasPredecessor,
  })
  parts.jobs.add('leader', ledgerWriters)
  const operations = new Operations({
    ...context,
    directory: parts.brokerGroups,
    names,
    uses,
    filters: parts.filters,
    hasPredecessor,
    mover: new TransactionMover(context.view, context.log, context.reader),
    lite,
    receivers,
    liveness: parts.liveness,
    admission: parts.admission,
    delays,
    protocols,
  })
  return {
    activation,
    checker,
    names,
    arrivals,
    resets,
    fences,
    queueReads,
    deadLetters,
    offsetReset,
    lite,
    delays,
    operations,
    ledgerWriters,
  }
}

function wireFences({ options, context, jobs, time }: Earlier): OffsetFences {
  const timeWithLeader = (): number => time.timeWithLeader()
  const keeper = new ForkKeeper({
    ...context,
    timeWithLeader,
    baseIndex: () => options.log.base.index,
    readLocal: () => readForks(options),
  })
  jobs.add('leader', keeper)
  return new OffsetFences({ ...context, timeWithLeader, keeper })
}

/** Adds the leader's maintenance jobs. Returns the jobs that other parts consult. */
function addMaintenance(parts: Earlier): Pick<OperationParts, 'activation' | 'checker'> {
  const { options, context, jobs, settings, liveness, admission, groupSpace: space } = parts
  const { relay, firstUser = () => undefined } = options
  const checker = jobs.add('leader', new TransactionChecker({ ...context, settings, relay, space }))
  jobs.add('leader', new LiteCleanup({ ...context, liveness, space }))
  jobs.add('leader', new Forwarder({ ...context, admission }))
  jobs.add('leader', new BulkDriver(context))
  const timeWithLeader = (): number => parts.time.timeWithLeader()
  jobs.add('leader', ledgerSweeperJob({ ...context, timeWithLeader, ledgers: options.ledgers }))
  const activation = jobs.add('leader', new Activation({ ...context, settings, levels: options.peerLevels }))
  jobs.add('leader', new UserMaintenance({ ...context, firstUser }))
  return { activation, checker }
}
