/**
 * One row of the failover lab. Its argument is a `RowPlan` and its output a `RowResult`, both as JSON. It is the first
 * process of its PID namespace, so everything that it starts ends with it.
 */
import { spawn } from 'node:child_process'
import { availableParallelism, loadavg } from 'node:os'
import { registeredBrokers, routed } from '../../../../../harness/clients/classic-calls.ts'
import { Group } from '../../../../../harness/group.ts'
import type { Member } from '../../../../../harness/member.ts'
import { NameServerProcess } from '../../../../../harness/name-server.ts'
import { TOPIC_TYPE_MIXED } from '../../../../../src/broker/machine/catalog/topics.ts'
import { must, pause, until } from '../../driver/case.ts'
import { eventually, mustEqual } from '../driver/checks.ts'
import type { RowPlan, RowResult } from './rows.ts'
import { CLIENT_HOST, hostOf, REMOTING_PORT, Site } from './site.ts'
import { QUEUES, TOPIC, Traffic } from './traffic.ts'

const NAME_SERVER = `${CLIENT_HOST}:9876`
/** The Go client keeps its connection to a silent host for 120 s. */
const WAIT_MS_MAX = 180_000
/** The JVM keeps a resolved name for 30 s. */
const NAME_CACHE_MS = 31_000
const SETTLE_MS = 3_000
const OVERLOAD_MS = 20_000
const BUSY_PROCESSES_PER_CORE = 15
/** The traffic goes on until it flows again, and at least this long after the fault. */
const WATCH_MS_MIN = 6_000

console.log(JSON.stringify(await runRow(JSON.parse(process.argv[2] ?? '') as RowPlan)))
process.exit(0)

async function runRow(plan: RowPlan): Promise<RowResult> {
  const { row, folder } = plan
  const site = new Site(row.setUp, folder)
  const group = await startGroup(site, folder)
  const isFloating = row.setUp === 'address' || row.setUp === 'hook'
  const victim = isFloating ? await eventually(() => holderOf(group)) : await group.leader()
  await site.directTo(victim.id)
  const survivor = group.others(victim)[0]?.id ?? 0
  const traffic = await Traffic.start(plan, NAME_SERVER, `${hostOf(survivor)}:${REMOTING_PORT}`)
  const mustFlow = async (sinceMs: number, when: string): Promise<void> =>
    must(await until(WAIT_MS_MAX, () => traffic.flowsSince(sinceMs)), `the traffic does not flow ${when}`)
  await mustFlow(Date.now(), 'before the fault')
  await site.directToAll()

  const movesBefore = movesOf(group)
  const busy = Array.from(
    { length: row.isOverloaded ? BUSY_PROCESSES_PER_CORE * availableParallelism() : 0 },
    () => spawn('sh', ['-c', 'while :; do :; done'], { stdio: 'ignore' }),
  )
  await pause(row.isOverloaded ? OVERLOAD_MS : row.setUp === 'name' ? NAME_CACHE_MS : SETTLE_MS)
  const target = isFloating ? await eventually(() => holderOf(group)) : victim
  must(target.id !== survivor, 'the floating address has moved to the member of the feed without a fault')
  const faultMs = Date.now()
  console.error(`${new Date(faultMs).toISOString()} ${row.fault} of member ${target.id}`)
  if (row.fault === 'silent') site.silence(target.id)
  else void target.signal(row.fault === 'kill' ? 'SIGKILL' : 'SIGTERM')
  await mustFlow(faultMs + WATCH_MS_MIN, 'after the fault')
  const [loadAverage = 0] = loadavg()
  for (const child of busy) child.kill('SIGKILL')

  await traffic.stop()
  await until(WAIT_MS_MAX, () => traffic.isConsumed())
  const moves = movesOf(group) - movesBefore
  return { clients: traffic.results(faultMs), acknowledged: traffic.acknowledged.length, moves, loadAverage }
}

/** Three members with default settings, and the topic. */
async function startGroup(site: Site, folder: string): Promise<Group> {
  new NameServerProcess(NAME_SERVER, folder).start()
  const keys = site.remotingKeys()
  const group = await Group.start({
    places: site.places,
    folder,
    config: { nameServers: [NAME_SERVER] },
    memberConfig: (id) => ({
      remoting: { listen: `0.0.0.0:${REMOTING_PORT}`, advertise: `${hostOf(id)}:${REMOTING_PORT}`, ...keys },
    }),
  })
  await eventually(async () => (await group.leader()).admin.createTopic(TOPIC, QUEUES, TOPIC_TYPE_MIXED))
  await routed(NAME_SERVER, TOPIC)
  await eventually(async () => {
    const ids = [...(await registeredBrokers(NAME_SERVER)).keys()].filter((id) => id !== 0)
    mustEqual(ids.length, group.members.length, 'members in the routes')
  })
  return group
}

async function holderOf(group: Group): Promise<Member> {
  const holders = [...(await group.states())].filter(([, status]) => status.holdsFloatingAddress === true)
  const [[holder] = []] = holders
  if (holder === undefined || holders.length > 1)
    throw new Error(`${holders.length} members hold the address`)
  return holder
}

function movesOf(group: Group): number {
  return group.members.flatMap((member) => member.log().match(/took the floating address/g) ?? []).length
}
