/**
 * Repeats a pass over the old cluster if one of its masters changes. A pass never continues on the new master, whose
 * offsets, timers and last messages can differ from those that the pass has read.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { BrokerError } from '../../base/errors.ts'
import { type OldBroker, type OldCluster, surveyOldCluster } from './old-cluster.ts'
import { NoMaster, type OldAddress } from './old-masters.ts'
import type { Peer } from './peer.ts'

const PASSES_MAX = 5
/** Several times as long as an election of DLedger or a controller with their default timeouts. */
const ELECTION_MS_MAX = 60_000
const POLL_MS = 1_000

/** Returns the result of the first pass at whose end all masters are unchanged. Throws `BrokerError`. */
export async function withStableMasters<Result>(
  address: OldAddress,
  progress: (text: string) => void,
  pass: (old: OldCluster, opened: <One extends Peer>(peer: One) => One) => Promise<Result>,
  electionMsMax = ELECTION_MS_MAX,
): Promise<Result> {
  let old: OldCluster | undefined
  for (let passes = 1; ; passes++) {
    const peers: Peer[] = []
    const opened = <One extends Peer>(peer: One): One => {
      peers.push(peer)
      return peer
    }
    try {
      const earlier: OldCluster | undefined = old
      const survey = (): Promise<OldCluster> => surveyOldCluster(address, opened, earlier?.brokers)
      old = withEarlier(await afterElection(survey, progress, electionMsMax), earlier)
      const [outcome] = await Promise.allSettled([pass(old, opened)])
      if (outcome.status === 'rejected' && !(outcome.reason instanceof BrokerError)) throw outcome.reason
      const lost = await lostMaster(old)
      if (lost === undefined) {
        if (outcome.status === 'rejected') throw outcome.reason
        return outcome.value
      }
      if (passes === PASSES_MAX)
        throw new BrokerError('INCOMPLETE', `${lost}; the old cluster failed ${passes} times in this run`)
      progress(`Starting again, because ${lost}`)
    } finally {
      for (const peer of peers) peer[Symbol.dispose]()
    }
  }
}

async function afterElection(
  survey: () => Promise<OldCluster>,
  progress: (text: string) => void,
  electionMsMax: number,
): Promise<OldCluster> {
  let endMs: number | undefined
  for (;;) {
    try {
      return await survey()
    } catch (error) {
      endMs ??= performance.now() + electionMsMax
      if (!(error instanceof NoMaster) || performance.now() >= endMs) throw error
      progress(`Waiting for an election, because ${error.message}`)
      await sleep(POLL_MS)
    }
  }
}

/** The reason why one of the masters cannot be confirmed. */
async function lostMaster({ brokers }: OldCluster): Promise<string | undefined> {
  try {
    for (const { peer } of brokers) await peer.requireMaster()
    return undefined
  } catch (error) {
    if (error instanceof NoMaster || (error instanceof BrokerError && error.code === 'BUSY'))
      return error.message
    throw error
  }
}

/**
 * RocketMQ's slaves fetch topics, groups and offsets every 10 s, outside the log, so a new master can lack the latest.
 * A forgotten topic is kept, so that its messages fail the proof instead of being left behind unnoticed.
 */
function withEarlier(old: OldCluster, earlier: OldCluster | undefined): OldCluster {
  if (earlier === undefined) return old
  const brokers = old.brokers.map((broker) => {
    const before = earlier.brokers.find(({ name }) => name === broker.name) ?? broker
    return {
      ...broker,
      topics: new Map([...before.topics, ...broker.topics]),
      groups: new Map([...before.groups, ...broker.groups]),
      positions: furthest(before.positions, broker.positions),
    }
  })
  return {
    brokers,
    topics: new Set([...earlier.topics, ...old.topics].sort()),
    groups: new Set([...earlier.groups, ...old.groups].sort()),
  }
}

function furthest(one: OldBroker['positions'], other: OldBroker['positions']): OldBroker['positions'] {
  const merged: OldBroker['positions'] = new Map()
  for (const [topic, readers] of [...one, ...other]) {
    const groups = merged.get(topic) ?? new Map<string, Map<number, number>>()
    merged.set(topic, groups)
    for (const [group, offsets] of readers) {
      const queues = groups.get(group) ?? new Map<number, number>()
      groups.set(group, queues)
      for (const [queueId, offset] of offsets) queues.set(queueId, Math.max(offset, queues.get(queueId) ?? 0))
    }
  }
  return merged
}
