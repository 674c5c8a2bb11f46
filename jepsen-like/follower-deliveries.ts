/** Checks that followers still deliver from their own logs after the faults of a run. */
import { securityOf } from '../harness/clients/security.ts'
import { sleep } from '../harness/wait.ts'
import { openClient } from '../src/rpc/client.ts'
import type { AdminCalls } from '../src/rpc/generated/admin-types.ts'
import type { Judgement } from './verdict.ts'

const PAUSE_MS = 250
/** Faults can gather all consumers on the leader. They spread again within 5 s, and these samples take at least a minute. */
const SAMPLES_MAX = 240
const CALL_MS_MAX = 2_000
const LOCAL_COUNT = /^rocketmq_dledger_follower_deliveries_total\{.*source="local".*\} (\d+)$/m

/** Waits until the counter of a member rises. The group must have recovered, and its clients must still be running. */
export async function judgeFollowerDeliveries(
  addresses: readonly string[],
  metricsOf: (address: string) => Promise<string> = readMetrics,
  pause: (ms: number) => Promise<unknown> = sleep,
): Promise<Judgement> {
  const judge = 'follower deliveries'
  const counts = new Map<string, number>()
  for (let sample = 0; sample < SAMPLES_MAX; sample++) {
    for (const address of addresses) {
      const [, text] = LOCAL_COUNT.exec(await metricsOf(address).catch(() => '')) ?? []
      if (text === undefined) continue
      const count = Number(text)
      if (count > (counts.get(address) ?? count))
        return {
          judge,
          verdict: true,
          details: [`${address} delivered from its own log after the last fault`],
        }
      counts.set(address, count)
    }
    await pause(PAUSE_MS)
  }
  const answered = `${counts.size} of ${addresses.length} members reported their counters`
  return {
    judge,
    verdict: false,
    details: [`no follower delivered from its own log after the last fault; ${answered}`],
  }
}

async function readMetrics(address: string): Promise<string> {
  const client = openClient<AdminCalls>({ service: 'dledger.v1.Admin', address, ...securityOf(address) })
  try {
    return (await client.call('GetMetrics', {}, { timeoutMs: CALL_MS_MAX })).text
  } finally {
    client.close()
  }
}
