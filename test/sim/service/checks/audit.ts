/** Checks the invariants of a running member that clients cannot observe, every few seconds and at the end of a run. */
import { assert } from '../../../../src/base/assert.ts'
import { queueOffset } from '../../../../src/base/brand.ts'
import { BrokerError, messageOf } from '../../../../src/base/errors.ts'
import { isDeleted, skipGap } from '../../../../src/base/gaps.ts'
import { Prng } from '../../../../src/base/prng.ts'
import type { Broker } from '../../../../src/broker/broker.ts'
import { loadMachine } from '../../../../src/broker/load-machine.ts'
import type { QueueNumber } from '../../../../src/broker/machine/commands.ts'
import type { BrokerMachine } from '../../../../src/broker/machine/index.ts'
import { readStoredHeader } from '../../../../src/broker/machine/queue/stored-message.ts'
import type { Cluster } from '../member/cluster.ts'
import type { ServiceMember } from '../member/member.ts'
import { keyOf } from '../clients/messages.ts'
import { RAFT_TIMES } from '../settings.ts'
import { statusOf } from './status.ts'

const AUDIT_EVERY_MS = 6000
/** The peer transport ends a connection after one election timeout of silence, which it counts in coarse ticks. */
const SILENCE_NOTICED_MS = 2 * RAFT_TIMES.electionTicksMax * RAFT_TIMES.tickMs
/** The messages read from each queue by a periodic audit. For the others, only the pointers are checked. */
const READS_PER_QUEUE = 1

/** Periodically checks the `status` verdict and audits a random member, until the run ends. */
export async function runAudits(cluster: Cluster): Promise<void> {
  const prng = new Prng(cluster.settings.seed + 4)
  for (;;) {
    await cluster.sleep(prng.below(2 * AUDIT_EVERY_MS))
    checkStatus(cluster)
    for (const member of cluster.members) checkJobs(member)
    cluster.spawn(auditMember(cluster, prng.pick(cluster.members), READS_PER_QUEUE))
  }
}

/** Checks a member's state, its stored rows and its queues, unless it is down or a fault has corrupted its tables. */
export async function auditMember(
  cluster: Cluster,
  member: ServiceMember,
  readsPerQueue: number,
): Promise<void> {
  const { id, service, directory } = member
  if (service === null || directory.isCorrupt) return
  const { broker } = service
  checkJobs(member)
  const faults = faultsOf(broker.machine)
  assert(faults.length === 0, 'the machine’s invariants hold', { id, faults })
  assert(broker.unreadable.count === 0, 'no reader skips an unreadable message', { id })
  checkSizes(cluster, broker)
  const { machine, problems } = await loadMachine(directory.kv.copy())
  const loadFaults = [...problems, ...faultsOf(machine)]
  assert(loadFaults.length === 0, 'the stored rows load without problems', { id, loadFaults })
  cluster.watchdog.checkDigest(machine, member.clusterId)
  // Tables rebuilt from a checkpoint have an older floor than the log, and do not serve requests yet.
  if (cluster.watchdog.isReplaying(broker.machine)) return
  const queues = Array.from(broker.machine.queues(), ({ queue }) => queue)
  const reads = Promise.all(queues.map((queue) => unreadableIn(broker, queue, readsPerQueue)))
  const unreadable =
    (await unlessStopped(cluster, () => member.service !== service, reads))?.filter(Boolean) ?? []
  // A full follower deletes segments before it receives the entries that move their messages.
  const isPartial = !broker.log.leading && broker.machine.floor < broker.log.retained.span.start
  const isExcused = member.service !== service || directory.isCorrupt || isPartial
  assert(unreadable.length === 0 || isExcused, 'every offset from the minimum on is readable', {
    id,
    unreadable,
  })
}

function checkJobs({ id, service }: ServiceMember): void {
  const stalled = service?.broker.stalledJobs ?? []
  assert(stalled.length === 0, 'no dormant job is due', { id, stalled })
}

/** Compares each topic's size with its pointers. Skips a topic whose pages or timers would have to be read. */
function checkSizes(cluster: Cluster, { machine, reader, usage }: Broker): void {
  if (!usage.isExact) return
  const sizes = new Map(Array.from(machine.topics(), ({ id }) => [id, 0]))
  const add = (id: number, size = Number.NaN): unknown => sizes.set(id, (sizes.get(id) ?? Number.NaN) + size)
  for (const { queue, topicId, minOffset, nextOffset, gaps } of machine.queues()) {
    for (let offset: number = minOffset; offset < nextOffset; offset = skipGap(gaps, offset + 1))
      add(topicId, reader.cachedPointer(queue, queueOffset(offset))?.size)
  }
  for (const { topicId, size } of machine.transactions()) add(topicId, size)
  for (const [id, size] of sizes) {
    if (Number.isNaN(size) || machine.timersByTopic.has(id)) continue
    if (size > 0) cluster.tally.add('reached: the size of a topic is checked')
    assert(usage.storedBytes(id) === size, 'the size of a topic is that of its messages', { id, size })
  }
}

/** Resolves to `undefined` if the member stops first, because its reads then never complete. */
async function unlessStopped<T>(
  cluster: Cluster,
  isStopped: () => boolean,
  reads: Promise<T>,
): Promise<T | undefined> {
  for (;;) {
    const result = await Promise.race([reads, cluster.sleep(500).then(() => undefined)])
    if (result !== undefined || isStopped()) return result
  }
}

/** The machine's invariant violations, except one artifact: an `aged` queue starts at a high offset without a page. */
function faultsOf(machine: BrokerMachine): readonly string[] {
  const isUnused = [...machine.queues()].some(
    ({ firstPage, nextOffset }) => firstPage === undefined && nextOffset > 0,
  )
  return machine
    .faults()
    .filter((fault) => !isUnused || fault !== 'the newest page reaches the end of its queue')
}

/** Describes the first unreadable offset of a queue, if any. */
async function unreadableIn(
  { machine, reader }: Broker,
  queue: QueueNumber,
  reads: number,
): Promise<string | undefined> {
  const { topicId = 0, minOffset = 0, nextOffset = 0 } = machine.queue(queue) ?? {}
  for (let offset = queueOffset(minOffset); offset < nextOffset; offset = queueOffset(offset + 1)) {
    let reason: string | undefined
    try {
      const found = reader.cachedPointer(queue, offset) ?? (await reader.pointer(queue, offset))
      const pointer = machine.movedPointer(queue, offset) ?? found
      if (pointer === undefined || pointer.position < machine.floors.position) reason = 'is below the floor'
      else if (offset - minOffset < reads) checkBody((await reader.read(queue, offset)) ?? missing())
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      reason = messageOf(error)
    }
    // Retention or a deletion may have removed it during the read.
    if (reason === undefined || isDeleted(machine.queue(queue), offset)) continue
    return `offset ${offset} of ${machine.topicById(topicId)?.name}: ${reason}`
  }
  return undefined
}

/** Only MQTT has empty messages. */
function checkBody(stored: Uint8Array): void {
  const header = readStoredHeader(stored)
  if (header?.isMqtt !== true || header.bodyLength > 0) keyOf(stored)
}

function missing(): never {
  throw new BrokerError('OFFSET_NOT_FOUND', 'the read found nothing')
}

/** The verdict must not be healthy while a member is down, partitioned or has a failing job. */
function checkStatus(cluster: Cluster): void {
  const { verdict } = statusOf(cluster)
  cluster.tally.add(`reached: status ${verdict}`)
  const unhealthy = cluster.members.filter(
    (member) =>
      member.service === null ||
      member.service.jobs.some((job) => job.problem !== undefined || cluster.watchdog.keepsFailing(job)) ||
      cluster.network.isolatedForMs(cluster.hostOf(member)) > SILENCE_NOTICED_MS,
  )
  assert(verdict !== 'healthy' || unhealthy.length === 0, 'status is not healthy while a member has a fault')
}
