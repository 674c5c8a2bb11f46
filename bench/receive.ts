/**
 * Receiving and acknowledging against sending, in one group of three: how fast a topic is filled and then emptied, at
 * which rate both hold together, and how long a message takes from its sender to a receiver at half of that rate.
 * Everything runs on this machine, with fdatasync.
 */
import { Group } from '../harness/group.ts'
import { withOptions } from './options.ts'
import { median, printFigures, printTable, short, sum } from './report.ts'
import { type MeasuredFlow, runFlow } from './run-flow.ts'
import { type Measured, runLoad } from './run-load.ts'

const TOPIC = 'bench'
/** So much of what was sent is consumed in a measured run: not all that the generator sent was counted by it. */
const DRAINED_SHARE = 0.95

await withOptions({ seconds: 30, rounds: 3 }, async (options) => {
  const cluster = await Group.start({ count: 3, folder: options.folder })
  await cluster.createTopic(TOPIC)
  const leader = await cluster.healthy()
  const address = leader.endpoint
  const pids = cluster.pids
  const leaderAt = cluster.members.indexOf(leader)
  const sends: Measured[] = []
  const drains: MeasuredFlow[] = []
  // The first round warms up.
  for (let round = 0; round <= options.rounds; round += 1) {
    const plan = { addresses: [address], topic: TOPIC, seconds: 4, warmSeconds: 1 }
    const sent = await runLoad(plan, pids)
    const { load } = sent
    const drain = await runFlow({ address, drain: Math.floor(load.calls * DRAINED_SHARE) }, pids)
    console.log(
      `  sent ${load.messagesPerSecond}/s, consumed ${drain.flow.ackedPerSecond}/s${trouble(drain)}`,
    )
    if (round === 0) continue
    sends.push(sent)
    drains.push(drain)
  }
  const { seconds, warm } = options
  const together = await runFlow({ address, seconds, warm }, pids)
  const rate = Math.floor(together.flow.ackedPerSecond / 2)
  console.log(`  together ${together.flow.ackedPerSecond}/s${trouble(together)}`)
  const half = await runFlow({ address, seconds, warm, rate }, pids)
  await cluster.close()
  const consumed = median(drains.map(({ flow }) => flow.ackedPerSecond))
  const sentPerSecond = median(sends.map(({ load }) => load.messagesPerSecond))
  const sentCpu = (of: (run: Measured) => number): string => short(median(sends.map(of)))
  const row = (name: string, runs: readonly MeasuredFlow[], isTimed: boolean): string[] => {
    const of = (value: (run: MeasuredFlow) => number): string => short(median(runs.map(value)))
    return [
      name,
      of(({ flow }) => flow.ackedPerSecond),
      isTimed ? of(({ flow }) => flow.latencyMs.p50) : '-',
      isTimed ? of(({ flow }) => flow.latencyMs.p99) : '-',
      of(({ cpuMicrosPerMessage }) => cpuMicrosPerMessage[leaderAt] ?? 0),
      of(({ cpuMicrosPerMessage }) => sum(cpuMicrosPerMessage)),
      of(({ flow }) => flow.cpuMicrosPerMessage),
    ]
  }
  printTable(
    [
      '1 KiB messages',
      'messages/s',
      'p50 ms',
      'p99 ms',
      'CPU us a message: leader',
      'three nodes',
      'generator',
    ],
    [
      [
        'send alone',
        short(sentPerSecond),
        '-',
        '-',
        sentCpu(({ cpuMicrosPerMessage }) => cpuMicrosPerMessage[leaderAt] ?? 0),
        sentCpu(({ cpuMicrosPerMessage }) => sum(cpuMicrosPerMessage)),
        sentCpu(({ load }) => load.cpuMicrosPerCall),
      ],
      row('receive and acknowledge what is there', drains, false),
      row('send, receive, acknowledge together', [together], true),
      row('the same at half of that rate', [half], true),
    ],
  )
  const failed = sum([...drains, together, half].map(({ flow }) => flow.failed))
  printFigures({
    'receive and acknowledge, relative to the send rate': consumed / sentPerSecond,
    'failed calls': failed,
  })
})

function trouble({ flow }: MeasuredFlow): string {
  return flow.failed > 0 ? `, ${flow.failed} FAILED: ${flow.lastError}` : ''
}
