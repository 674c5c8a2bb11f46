/** Purges, compactions and disks that fill up to their reserve, with the runbook's remedy. They need the workload `purge`. */
import { runCli } from '../../harness/clients/cli.ts'
import { eventually } from '../../harness/wait.ts'
import { messageOf } from '../../src/base/errors.ts'
import { createTopic, purgeTopic } from '../clients/admin.ts'
import { LightClient, newMessageId } from '../clients/light.ts'
import { extentOf } from '../cluster/log-extent.ts'
import { clear, fillGradually } from '../cluster/small-disk.ts'
import { ownName } from '../own-name.ts'
import { RESERVE_BYTES, SEGMENT_BYTES } from '../cluster/sizes.ts'
import { disksOf } from './disk-faults.ts'
import { type Begun, chosen, type Fault, namesOf, NothingDone, type Target } from './fault.ts'
import type { FaultContext } from './fault-context.ts'
import { EVERYTHING } from './schedule.ts'

/** Nobody reads this topic. Its purge leaves a segment in which only the workloads' messages are live. */
const BALLAST = ownName('ballast')
const BALLAST_BYTES = 1024 * 1024
const COMMON = { group: 'space', target: 'none', needs: 'purge workload', needsWrites: true } as const

export const SPACE_FAULTS: readonly Fault[] = [
  {
    ...COMMON,
    name: 'purge',
    async begin(_context, _prng, workloads = []) {
      const purges = await Promise.all(workloads.flatMap((one) => one.preparePurge?.() ?? []))
      return inBackground('the topic of the workload purge', Promise.all(purges.map((purge) => purge())))
    },
  },
  {
    ...COMMON,
    name: 'compact',
    async begin(context) {
      const end = await closeSegment(context)
      await purgeTopic(context.cluster.endpoints, BALLAST)
      return inBackground(`the log below ${end}`, compact(context, end))
    },
  },
  // The remedy frees a segment, which is more than these disks lack.
  fullDisks('reserve-reached-all', 'all', RESERVE_BYTES - SEGMENT_BYTES / 4),
  // The leader sends no entries to a follower with so little space.
  fullDisks('reserve-reached-follower', 'follower', RESERVE_BYTES / 8),
]

/** The filler stays until the remedy alone has made the group accept sends and brought every member up to date. */
function fullDisks(name: string, target: Target, freeBytes: number): Fault {
  const begin: Fault['begin'] = async (context, prng) => {
    const end = await closeSegment(context)
    const members = await chosen(target, context, prng)
    const folders = members.map(({ id }) => disksOf(context).folder(id))
    for (const folder of folders) await fillGradually(folder, freeBytes)
    const undo = async (): Promise<void> => {
      try {
        if (target === 'all') await eventually(() => expectRefusal(context))
        await purgeTopic(context.cluster.endpoints, BALLAST)
        await compact(context, end)
        await eventually(() => sendBallast(context, 0))
        await context.level()
      } finally {
        for (const folder of folders) clear(folder)
      }
    }
    return { about: namesOf(members), undo }
  }
  return { ...COMMON, name, group: EVERYTHING, target, begin }
}

/** Lets the other faults of the step strike during the work. The end of the fault reports its failure. */
function inBackground(about: string, work: Promise<unknown>): Begun {
  work.catch(() => undefined)
  return { about, undo: async () => void (await work) }
}

/** Fills the newest segment with ballast, and returns its end. */
async function closeSegment(context: FaultContext): Promise<number> {
  const { members, endpoints } = context.cluster
  const logEnd = (): number => extentOf(members.map(({ dataFolder }) => dataFolder))?.end ?? 0
  await createTopic(endpoints[0] ?? '', BALLAST, 1, 1)
  const end = (Math.floor(logEnd() / SEGMENT_BYTES) + 1) * SEGMENT_BYTES
  for (let sentBytes = 0; logEnd() <= end; sentBytes += BALLAST_BYTES) {
    if (sentBytes > 2 * SEGMENT_BYTES) throw new NothingDone('the ballast started no new segment')
    await eventually(() => sendBallast(context, BALLAST_BYTES))
  }
  await context.level()
  return end
}

/** Repeats `log compact` until every member has deleted its segments below `end`. */
function compact({ cluster }: FaultContext, end: number): Promise<void> {
  return eventually(async () => {
    const report = await runCli(['log', 'compact', '--endpoints', cluster.endpoints.join()])
    const behind = cluster.members.filter(({ dataFolder }) => (extentOf([dataFolder])?.start ?? 0) < end)
    if (behind.length > 0) throw new Error(`${namesOf(behind)} kept the compacted segments: ${report}`)
  })
}

async function expectRefusal(context: FaultContext): Promise<void> {
  const answer = await sendBallast(context, 0).then(() => 'it was accepted', messageOf)
  if (!/disk/i.test(answer)) throw new Error(`a send was not refused for the full disks: ${answer}`)
}

async function sendBallast({ cluster }: FaultContext, paddingBytes: number): Promise<void> {
  const client = new LightClient(cluster.endpoints, 0)
  try {
    await client.send(BALLAST, { key: 'ballast', messageId: newMessageId(), paddingBytes })
  } finally {
    client.close()
  }
}
