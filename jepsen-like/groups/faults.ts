/** The faults of a multi-group run: outages, and changes of the cluster's size. */
import { adminOf } from '../../harness/clients/admin.ts'
import { sleep } from '../../harness/wait.ts'
import { openClient } from '../../src/rpc/client.ts'
import type { ClusterCalls } from '../../src/rpc/generated/cluster-types.ts'
import type { Target } from '../nemesis/fault.ts'
import { CLASSIC_TOPIC } from '../workloads/classic/pull.ts'
import { FIFO_TOPIC } from '../workloads/fifo.ts'
import { FORWARD_SOURCE, QUEUE_TOPIC } from '../workloads/queue.ts'
import { ADDED_GROUP, FIRST_GROUPS, type Topology } from './topology.ts'

/** The forward's target is omitted: extending its source must extend it too. */
const TOPICS = [QUEUE_TOPIC, FIFO_TOPIC, FORWARD_SOURCE, CLASSIC_TOPIC]
const OUTAGE_MS = 12_000
/** Must exceed two invisibility periods, for which the FIFO workload leaves some messages unacknowledged. */
const FENCE_MS = 45_000
const CALL_MS_MAX = 2 * FENCE_MS
const CHANGE_MS_MAX = 90_000
const POLL_MS = 500
/** Consumers pause from this long before a placement change until this long into it, so every key has a backlog. */
const BACKLOG_MS = 2_000

export interface GroupFaultContext {
  readonly topology: Topology
  /** One of the current groups, chosen by the seed. */
  readonly victim: string
  /** Stops or resumes the consumers of the FIFO workload. */
  readonly pauseConsumers: (isPaused: boolean) => void
}

export interface GroupFault {
  readonly name: string
  readonly about: string
  /** An outage of the victim, of all groups or of the name server, or a one-time change of the cluster. */
  readonly type: 'group' | 'cluster' | 'name server' | 'change'
  /** The members that it affects in each targeted group. */
  readonly target: Target
  readonly needsHosts: boolean
  /** Resolves when the fault's duration has passed. Rejects if an administrative operation fails. */
  readonly inject: (context: GroupFaultContext) => Promise<void>
  readonly repair?: (context: GroupFaultContext) => Promise<void>
}

/** In the order of execution. */
export const GROUP_FAULTS: readonly GroupFault[] = [
  {
    name: 'kill-group',
    about: 'kills every member of a group',
    type: 'group',
    target: 'all',
    needsHosts: false,
    async inject({ topology, victim }) {
      await topology.group(victim).killAll()
      await sleep(OUTAGE_MS)
    },
    repair: ({ topology, victim }) => topology.group(victim).startAll(),
  },
  {
    name: 'partition-groups',
    about: 'separates a group from the other groups',
    type: 'group',
    target: 'all',
    needsHosts: true,
    async inject({ topology, victim }) {
      await topology.partitionGroup(victim)
      await sleep(OUTAGE_MS)
    },
    repair: ({ topology }) => topology.heal(),
  },
  {
    name: 'partition-name-server',
    about: 'separates all groups from the name server, and restarts a leader meanwhile',
    type: 'name server',
    target: 'leader',
    needsHosts: true,
    async inject({ topology, victim }) {
      await topology.partitionNameServer()
      const group = topology.group(victim)
      const leader = await group.healthy()
      await leader.signal('SIGKILL')
      leader.start()
      await group.healthy()
      await sleep(OUTAGE_MS)
    },
    repair: ({ topology }) => topology.heal(),
  },
  {
    name: 'restore-group',
    about: 'replaces a group by a restore of its backup, and rejoins it',
    type: 'group',
    target: 'all',
    needsHosts: false,
    async inject({ topology, victim }) {
      await topology.restore([victim])
    },
    repair: ({ topology, victim }) => topology.rejoin([victim]),
  },
  {
    name: 'restore-all',
    about: 'replaces every group by a restore of its backup, and joins them again',
    type: 'cluster',
    target: 'all',
    needsHosts: false,
    async inject({ topology }) {
      await topology.restoreAll()
    },
  },
  {
    name: 'add-group',
    about: 'joins a third group and extends the topics to it',
    type: 'change',
    target: 'none',
    needsHosts: false,
    async inject(context) {
      const { topology } = context
      await topology.add([ADDED_GROUP])
      await using cluster = clusterOf(topology)
      const request = { topics: TOPICS, fenceMs: FENCE_MS }
      await withBacklog(context, () => cluster.call('ExtendTopics', request, { timeoutMs: CALL_MS_MAX }))
      const admin = adminOf(topology.adminAddress)
      for (const topic of TOPICS) {
        for (const group of [...FIRST_GROUPS, ADDED_GROUP]) {
          await until(
            `${group} stores a message of ${topic}`,
            async () => (await admin.storedMessages(topic, [group])) > 0,
          )
        }
      }
    },
  },
  {
    name: 'drain-group',
    about: 'drains the third group, removes it and kills it',
    type: 'change',
    target: 'none',
    needsHosts: false,
    async inject(context) {
      const { topology } = context
      await using cluster = clusterOf(topology)
      const options = { timeoutMs: CALL_MS_MAX }
      const drain = async (): Promise<boolean> =>
        (await cluster.call('Drain', { group: ADDED_GROUP, fenceMs: FENCE_MS }, options)).drained
      await withBacklog(context, drain)
      await until(`${ADDED_GROUP} is drained`, drain)
      await cluster.call('Remove', { group: ADDED_GROUP }, options)
      // Whatever the group still held is now lost, and the checkers will report it.
      const removed = topology.group(ADDED_GROUP)
      topology.groups.delete(ADDED_GROUP)
      await removed.close()
    },
  },
]

function clusterOf({ adminAddress }: Topology): ReturnType<typeof openClient<ClusterCalls>> {
  return openClient<ClusterCalls>({ service: 'dledger.v1.Cluster', address: adminAddress })
}

async function withBacklog(
  { pauseConsumers }: GroupFaultContext,
  change: () => Promise<unknown>,
): Promise<void> {
  pauseConsumers(true)
  await sleep(BACKLOG_MS)
  await Promise.all([change(), sleep(BACKLOG_MS).then(() => pauseConsumers(false))])
}

async function until(what: string, holds: () => Promise<boolean>): Promise<void> {
  const end = performance.now() + CHANGE_MS_MAX
  while (!(await holds())) {
    if (performance.now() > end) throw new Error(`timed out after ${CHANGE_MS_MAX} ms waiting until ${what}`)
    await sleep(POLL_MS)
  }
}
