/** Checks that a run's name server reports the broker group, even after it was killed. */
import { sleep } from '../harness/wait.ts'
import { BrokerError } from '../src/base/errors.ts'
import { NameServerClients } from '../src/namesrv/client.ts'
import type { BrokerGroup } from '../src/rpc/generated/namesrv-types.ts'

const POLL_MS = 200
const CALL_MS = 2_000

/**
 * Waits until the name server at `address` reports these members, this leader and, with `hasTopics`, some topics.
 * Returns an empty string on success, or a description of its last answer on timeout.
 */
export async function unservedBy(
  address: string,
  leaderId: number,
  memberIds: readonly number[],
  msMax: number,
  hasTopics = true,
): Promise<string> {
  const clients = new NameServerClients()
  const end = performance.now() + msMax
  try {
    for (;;) {
      const reported = await reportedBy(clients, address, hasTopics)
      if (reported === wordsOf(leaderId, memberIds)) return ''
      if (performance.now() > end) return `the name server ${reported}`
      await sleep(POLL_MS)
    }
  } finally {
    clients.close()
  }
}

async function reportedBy(clients: NameServerClients, address: string, hasTopics: boolean): Promise<string> {
  try {
    const asked = { group: '', cluster: '' }
    const { groups } = await clients.call(address, 'DescribeCluster', asked, { timeoutMs: CALL_MS })
    // After a restore, the former cluster stays listed until its registrations expire.
    const [group] = groups
      .filter(({ topicCount }) => topicCount > 0 || !hasTopics)
      .sort((a, b) => silentMsOf(a) - silentMsOf(b))
    if (group === undefined) return 'knows no group with topics'
    return wordsOf(
      group.leaderId,
      group.members.map(({ id }) => id),
    )
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return `does not answer (${error.message})`
  }
}

function silentMsOf({ liveness }: BrokerGroup): number {
  return Math.min(...liveness.map(({ silentMs }) => silentMs ?? Number.MAX_SAFE_INTEGER))
}

function wordsOf(leaderId: number, memberIds: readonly number[]): string {
  return `tells that ${leaderId} leads ${[...memberIds].sort((a, b) => a - b).join(', ')}`
}
