/** Exported clients with their default timeouts, one starting at each member, that send large bodies and time each send. */
import { sleep } from '../../harness/wait.ts'
import { type Client, connect, DledgerError } from '../../src/client/index.ts'
import { LARGE_BODY_BYTES } from '../../src/ops/drill/half-working.ts'
import type { Sender, TimedSend } from '../checkers/resumption.ts'
import { ownName } from '../own-name.ts'
import { workloadNamespace, workloadSecurity } from '../security.ts'
import { createTopic } from './admin.ts'
import { TYPES } from './light.ts'

const TOPIC = ownName('large')
/** One client then sends more than any client of a workload, so the script `stall` selects its connection. */
const BODY = Buffer.alloc(4 * LARGE_BODY_BYTES, 'x')
const PERIOD_MS = 100

/** Resolves when each client has sent once. The returned function ends the clients, after their pending sends. */
export async function startTimedSenders(addresses: readonly string[]): Promise<() => Promise<Sender[]>> {
  await createTopic(addresses[0] ?? '', TOPIC, TYPES.normal, 1)
  const clients = await Promise.all(
    addresses.map(async (first, n) => {
      const endpoints = [...addresses.slice(n), ...addresses.slice(0, n)]
      const client = await connect({ endpoints, namespace: workloadNamespace(), ...workloadSecurity(first) })
      await timedSend(client)
      return { first, client }
    }),
  )
  const done = new AbortController()
  const senders = clients.map(async ({ first, client }): Promise<Sender> => {
    const pending: Promise<TimedSend>[] = []
    // A sender that waited for each answer would slow down to the pace of a bad link, and hide it.
    for (; !done.signal.aborted; await sleep(PERIOD_MS)) pending.push(timedSend(client))
    const sends = await Promise.all(pending)
    await client.close()
    return { first, sends }
  })
  return () => {
    done.abort()
    return Promise.all(senders)
  }
}

async function timedSend(client: Client): Promise<TimedSend> {
  const begin = performance.now()
  try {
    await client.send(TOPIC, { body: BODY })
    return { begin, end: performance.now(), error: '' }
  } catch (error) {
    if (!(error instanceof DledgerError)) throw error
    return { begin, end: performance.now(), error: error.message }
  }
}
