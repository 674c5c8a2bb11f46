/** The system under test: the group, its disks, a name server, and the switch that simulates slow links. */
import type { ChildProcess } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Group } from '../harness/group.ts'
import { loopbackPlaces } from '../harness/member.ts'
import { NameServerProcess } from '../harness/name-server.ts'
import { serverPort, serverPorts } from '../harness/ports.ts'
import { isAlive, programOf, startLogged } from '../harness/processes.ts'
import { RETENTION_HOURS_DEFAULT } from '../src/base/limits.ts'
import { releaseBuild } from './builds/build.ts'
import { ageMember, BOUNDARIES } from './cluster/aging.ts'
import { ImageDisks, imagesFolder } from './cluster/image-disks.ts'
import { SWITCH_PORT } from './cluster/namespaces.ts'
import { Programs } from './cluster/programs.ts'
import { RESERVE_BYTES, RETENTION_BYTES, SEGMENT_BYTES } from './cluster/sizes.ts'
import { Throttle } from './cluster/throttle.ts'
import type { Fault, Need } from './nemesis/fault.ts'
import { FaultContext } from './nemesis/fault-context.ts'
import type { RunOptions } from './options.ts'
import type { RunPlace } from './place.ts'
import { haveNetem, remoteCluster } from './remote.ts'
import { havePacketFilter, hostOf } from './scripts.ts'
import { secureWorkloads, storedName } from './security.ts'
import { addStandbys, LAYOUTS } from './sites/layout.ts'
import type { Judgement } from './verdict.ts'
import { isClassic, WORKLOADS } from './workloads/all.ts'
import { FAILOVER } from './workloads/failover.ts'
import { JMS } from './workloads/jms.ts'
import { MQTT } from './workloads/mqtt.ts'
import { PURGE } from './workloads/purge.ts'
import type { OwnLog } from './workloads/workload.ts'

const NAME_SERVER_PORT = 9876
/** The classic clients of a run refresh their routes every second. */
const CLASSIC_DRAIN_MS = 2_000
/** The maximum number of full log scrubs per member and run, and the minimum period of one. */
const SCRUBS_MAX = 60
const SCRUB_MS_MIN = 3_000

/**
 * Disks may be filled completely, scrubbing is continuous, and open transactions are checked early. Retention keeps the
 * log within the disks (cluster/image-disks.ts) however long the run. Long runs scrub less often, because each 14 MB/s
 * of scrubbing costs a member 8% of a core. With the workload `purge`, disks have a reserve and only compactions delete segments.
 */
export function configOf({
  seconds,
  workloads = [],
}: Pick<RunOptions, 'seconds'> & Partial<RunOptions>): Readonly<Record<string, unknown>> {
  const scrubPeriodMs = Math.max(SCRUB_MS_MIN, Math.round((seconds * 1_000) / SCRUBS_MAX))
  const compacts = workloads.includes(PURGE.name)
  return {
    log: { diskReserveBytes: compacts ? RESERVE_BYTES : 0, scrubPeriodMs, segmentBytes: SEGMENT_BYTES },
    retention: { bytes: compacts ? 2 ** 40 : RETENTION_BYTES, awayBytes: 0 },
    transactions: { checkAfterMs: 2_000, checkIntervalMs: 2_000, checksMax: 1_000 },
  }
}

export class Testbed {
  readonly context: FaultContext
  readonly #lineSwitch: ChildProcess | undefined
  readonly #can: ReadonlySet<Need>

  private constructor(context: FaultContext, lineSwitch: ChildProcess | undefined, can: readonly Need[]) {
    this.context = context
    this.#lineSwitch = lineSwitch
    this.#can = new Set(can)
  }

  /** Starts everything, or connects to an existing group, and waits until the group is healthy. */
  static async set(place: RunPlace): Promise<Testbed> {
    const { members, nodesFile, clientHost, folder, options, secureConfig } = place
    if (options.nodes !== '') return Testbed.#elsewhere(place)
    const spaces = members !== undefined
    const layout = LAYOUTS[options.sites]
    const older = olderBuild(options.upgradeFrom)
    const programs = new Programs(folder, options.build, older)
    const throttle = new Throttle(process.ppid)
    const disks = spaces ? new ImageDisks(join(folder, 'disks'), imagesFolder(process.ppid)) : undefined
    const classicPorts = options.workloads.some(isClassic)
      ? await serverPorts(layout.sites.length)
      : undefined
    const hasNames = spaces || classicPorts !== undefined
    const names = `${clientHost}:${spaces ? NAME_SERVER_PORT : await serverPort()}`
    const nameServer = hasNames
      ? new NameServerProcess(names, folder, { config: secureConfig?.nameServer })
      : undefined
    nameServer?.start()
    const lineSwitch = spaces ? startSwitch(folder, clientHost, `${nodesFile}.shapes`) : undefined
    const places = members ?? (await loopbackPlaces(layout.sites.length))
    const hosts = places.map(hostOf)
    const failsOver = options.workloads.includes(FAILOVER.name)
    const amqp = failsOver || options.workloads.includes(JMS.name)
    const cluster = await Group.start({
      places: places.slice(0, layout.founderCount),
      folder: join(folder, 'cluster'),
      config: {
        ...configOf(options),
        ...layout.config,
        ...secureConfig?.member,
        ...(hasNames ? { nameServers: [names] } : {}),
        ...(amqp ? { amqp: { autoCreateTopics: true } } : {}),
      },
      memberConfig: (id) =>
        classicPorts === undefined
          ? {}
          : { remoting: { listen: `${hosts[id - 1]}:${classicPorts[id - 1]}`, drainMs: CLASSIC_DRAIN_MS } },
      mqtt: failsOver || options.workloads.includes(MQTT.name),
      amqp,
      program: programs.initial,
      nodeOptions: (id) => programs.nodeOptionsOf(id),
      dataFolder: (id) => {
        if (disks === undefined) return join(folder, 'cluster', `data-${id}`)
        disks.make(id)
        return join(disks.folder(id), 'data')
      },
    })
    if (options.sites === 2) await addStandbys(cluster, layout, places.slice(layout.founderCount))
    const context = new FaultContext({ cluster, nodesFile, disks, nameServer, programs, throttle })
    await age(context, options)
    if (options.secure) await secureWorkloads(cluster.endpoints[0] ?? '')
    return new Testbed(context, lineSwitch, [
      'nothing',
      'own members',
      ...(spaces ? (['hosts', 'slow ways', 'disks', 'name server'] as const) : []),
      ...(spaces && (await havePacketFilter(nodesFile)) ? (['packet filter'] as const) : []),
      ...(spaces && throttle.isPossible ? (['control groups'] as const) : []),
      ...(spaces && options.workloads.includes(PURGE.name) ? (['purge workload'] as const) : []),
      ...(options.sites === 2 ? (['two sites'] as const) : []),
      ...(spaces && options.sites === 3 ? (['three sites'] as const) : []),
      ...(spaces && failsOver ? (['failover workload'] as const) : []),
      ...(older === '' ? [] : (['older build'] as const)),
    ])
  }

  static async #elsewhere({ nodesFile, folder }: RunPlace): Promise<Testbed> {
    const cluster = await remoteCluster(nodesFile)
    const parts = { programs: new Programs(folder, '', ''), throttle: new Throttle(process.ppid) }
    const none = { disks: undefined, nameServer: undefined }
    const context = new FaultContext({ cluster, nodesFile, ...parts, ...none })
    const ways = (await haveNetem(nodesFile)) ? (['slow ways'] as const) : []
    const filter = (await havePacketFilter(nodesFile)) ? (['packet filter'] as const) : []
    return new Testbed(context, undefined, ['nothing', 'hosts', ...ways, ...filter])
  }

  /** Whether this host has what the fault needs. */
  allows({ needs }: Fault): boolean {
    return this.#can.has(needs)
  }

  /** The group's log, if this run started its members. */
  get log(): OwnLog | undefined {
    if (!this.#can.has('own members')) return undefined
    return {
      segmentBytes: SEGMENT_BYTES,
      retentionBytes: RETENTION_BYTES,
      retentionMs: RETENTION_HOURS_DEFAULT * 3_600_000,
      dataFolders: () => this.context.cluster.members.map(({ dataFolder }) => dataFolder),
    }
  }

  /** Reports failures of the test infrastructure itself. */
  judge(): readonly Judgement[] {
    if (this.#lineSwitch === undefined || isAlive(this.#lineSwitch)) return []
    const details = ['the switch for slow and flaky ways ended: see switch.log']
    return [{ judge: 'switch', verdict: 'unknown', details }]
  }

  async close(): Promise<void> {
    await this.context.cluster.close()
    this.context.disks?.close()
  }
}

/** With `--start-near`, restarts the new group with its counters just below the boundary. */
async function age({ cluster }: FaultContext, { startNear, workloads, secure }: RunOptions): Promise<void> {
  const boundary = BOUNDARIES.get(startNear)
  if (boundary === undefined) return
  const topics = WORKLOADS.flatMap(({ name, topics: own = [] }) => (workloads.includes(name) ? own : [])).map(
    (topic) => ({ ...topic, name: storedName(topic.name, secure) }),
  )
  await cluster.killAll()
  for (const { dataFolder } of cluster.members) await ageMember(dataFolder, boundary, SEGMENT_BYTES, topics)
  await cluster.startAll()
}

/** The directory of the members' initial build: `from` if it is already a build, otherwise that commit's. */
function olderBuild(from: string): string {
  return from === '' || existsSync(programOf(from)) ? from : releaseBuild(from)
}

/** Starts the switch that carries slow and lossy traffic (scripts/slow, scripts/flaky). */
function startSwitch(folder: string, host: string, file: string): ChildProcess {
  const program = fileURLToPath(new URL('./cluster/user-switch.ts', import.meta.url))
  return startLogged([program, host, String(SWITCH_PORT), file], join(folder, 'switch.log'))
}
