/** The official Node client sends and consumes every kind of message, and the checkers of the chaos runs judge it. */
import { expect, onTestFinished } from 'vitest'
import { WAIT } from '../../../harness/wait.ts'
import { History } from '../../../jepsen-like/history.ts'
import { OFFICIAL_WORKLOADS } from '../../../jepsen-like/workloads/official.ts'
import { until } from '../../../jepsen-like/workloads/official-client.ts'
import type { Workload } from '../../../jepsen-like/workloads/workload.ts'
import type { Traffic } from './rolling-upgrade.ts'

const SENDS_PER_SECOND = 50
/** The other kinds use a tenth of their rate, and normal messages need no more than they. */
const NORMAL_SENDS_PER_SECOND = 5
/** Messages of each kind that are sent, and that are consumed, in each step of the upgrade. */
const MESSAGES_PER_STEP = 8
const INCOMPLETE = /^not everything acknowledged was received/

export function startOfficialTraffic(addresses: readonly string[]): Promise<Traffic[]> {
  return Promise.all(OFFICIAL_WORKLOADS.map((workload) => startKind(workload, addresses)))
}

async function startKind({ name, start }: Workload, addresses: readonly string[]): Promise<Traffic> {
  const history = new History(() => performance.now())
  const rate = name === 'official' ? NORMAL_SENDS_PER_SECOND : SENDS_PER_SECOND
  const run = await start({ addresses, history, rate })
  let ending: Promise<void> | undefined
  const end = (): Promise<void> => (ending ??= run.stopSending().then(() => run.end()))
  onTestFinished(end)
  return {
    progress: () => progress(name, history),
    async finish() {
      await run.stopSending()
      await run.drain()
      await end()
      // Judged as on a busy machine, where lateness is no violation. An incomplete drain is one here.
      const violations = run
        .judge(history.events, true)
        .flatMap(({ verdict, details }) =>
          details.filter((detail) => verdict === false || INCOMPLETE.test(detail)),
        )
      expect(violations, name).toEqual([])
    },
  }
}

async function progress(name: string, history: History): Promise<void> {
  const start = history.events.length
  await until(`${name} sends and consumes`, WAIT.timeout, () => {
    const { events } = history
    const succeeded = events.slice(start).flatMap((event) => {
      const invoked = event.t === 'ok' ? events[event.ref] : undefined
      return invoked?.t === 'invoke' ? [invoked.v.f] : []
    })
    const sent = succeeded.filter((f) => f === 'send' || f === 'half').length
    return Math.min(sent, succeeded.filter((f) => f === 'ack').length) >= MESSAGES_PER_STEP
  })
}
