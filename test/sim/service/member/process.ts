/** One process of a simulated member: the production peer transport, `assemble` and front ends, started as in `Member`. */
import { BrokerError } from '../../../../src/base/errors.ts'
import { CatalogAdmin } from '../../../../src/broker/catalog/catalog-admin.ts'
import { examineRows } from '../../../../src/broker/load-machine.ts'
import { type BrokerConfig, CONFIG_DEFAULTS } from '../../../../src/config/config.ts'
import { IdentityStore } from '../../../../src/dledger/membership/identity-store.ts'
import type { Sockets } from '../../../../src/dledger/peers/api.ts'
// The front ends import these two modules on demand. Reading them during a run would let real time change its course.
import '../../../../src/frontends/amqp/admin/amqp-admin.ts'
import '../../../../src/frontends/mqtt/admin/mqtt-admin.ts'
import { adminFrontEnd } from '../../../../src/frontends/admin/front-end.ts'
import { amqpFrontEnd } from '../../../../src/frontends/amqp/front-end.ts'
import { proxyFrontEnd } from '../../../../src/frontends/grpc/front-end.ts'
import { ledgerFrontEnd } from '../../../../src/frontends/ledger/front-end.ts'
import { LedgerLeader } from '../../../../src/frontends/ledger/ledger-leader.ts'
import { mqttFrontEnd } from '../../../../src/frontends/mqtt/front-end.ts'
import { Journal } from '../../../../src/health/monitor/journal.ts'
import { AccessSetup } from '../../../../src/member/access.ts'
import { assemble, type MemberParts, type MemberSetup } from '../../../../src/member/assemble.ts'
import { serveMethods } from '../../../../src/member/client-port.ts'
import type { ProcessMemory } from '../../../../src/member/memory/process-memory.ts'
import { openPeerPort } from '../../../../src/member/peer-port.ts'
import type { Platform } from '../../../../src/member/platform.ts'
import { memberFacts } from '../../../../src/member/report.ts'
import type { MemberStorage } from '../../../../src/member/storage.ts'
import { PeerLink } from '../../../../src/routing/peer-link.ts'
import { SimKv } from '../../../support/simulated/sim-kv.ts'
import type { ProcessPorts, Service, ServiceMember } from './member.ts'
import { DISK_RESERVE_BYTES, LOG_SHAPE, RAFT_TIMES } from '../settings.ts'
import { stub } from '../checks/status.ts'
import type { Host } from './host.ts'

const FRONT_ENDS = [proxyFrontEnd, mqttFrontEnd, amqpFrontEnd, ledgerFrontEnd, adminFrontEnd]
/** With `smallSteps`, a deletion, reset or trim that removes more than this takes several commands. */
const SMALL_STEP_COST = 8
export const VOLATILE_INDEX = { open: async () => new SimKv(), destroy: async () => undefined }
const NO_TLS = {
  mode: 'optional',
  certificates: { warnings: [] },
  revocations: { report: {}, warnings: [] },
  peers: { mode: 'off', current: undefined, follow: () => undefined, portNotes: () => [] },
}

export interface ProcessWorld {
  readonly sockets: Sockets
  /** Replaces keys of the member's configuration. */
  readonly config?: Partial<BrokerConfig>
  readonly vmGeneration?: (() => Promise<string>) | undefined
  /** Replaces parts of the simulated platform. */
  readonly platform?: Partial<Platform>
  readonly hasSmallSteps?: boolean
  /** Forwards a transaction check to a producer. Returns `false` if none was reached. */
  readonly checkTransaction: (id: string, stored: Uint8Array, topic: string) => unknown
}

/** Resolves to `undefined` if the data directory is fenced. */
export async function openProcess(
  host: Host,
  ports: ProcessPorts,
  { sockets, checkTransaction, hasSmallSteps = false, ...world }: ProcessWorld,
): Promise<Service | undefined> {
  const { cluster, member, logger } = host
  const { clock, prng } = ports
  const setup = setupOf(host, ports, world)
  const network = { sockets, seed: prng.uint32() }
  const link = new PeerLink(setup.config, clock, logger, () => undefined, ports.failed, network)
  const levelOf = link.levelOf.bind(link)
  link.levelOf = (id) => {
    const level = levelOf(id)
    return level && Math.min(level, cluster.levelMax)
  }
  const storage = await openStorage(host, ports, link)
  if (storage === undefined || ports.isOver()) return undefined
  if (hasSmallSteps)
    Object.assign(Reflect.get(storage.machine, 'state'), { bulkStepCostMax: SMALL_STEP_COST })
  const parts = await assemble(setup, storage, link, memberFacts)
  const { broker, frontEnds } = parts
  for (const open of FRONT_ENDS) frontEnds.add(open(parts))
  const check = async (topic: string, id: string, stored: Uint8Array): Promise<boolean> =>
    checkTransaction(id, stored, topic) !== false
  // A public client gets its checks from the gRPC front end.
  if (cluster.settings.hasPublicClients !== true)
    frontEnds.add({ clients: null, checkRelay: () => ({ check }) })
  const service = serviceOf(parts, setup.access)
  cluster.watch(member, broker)
  cluster.watchdog.watch(member, broker, clock, service.jobs)
  const { signal } = new AbortController()
  parts.memoryLimit.guard.start()
  await openPeerPort(parts, signal)
  parts.groups.start()
  await broker.start()
  parts.memberAccess.start()
  await frontEnds.inTurn((frontEnd) => frontEnd.start?.())
  parts.recoveryPoint.rounds.start()
  cluster.spawn(frontEnds.together((frontEnd) => frontEnd.run?.(signal)))
  return service
}

function setupOf(
  host: Host,
  ports: ProcessPorts,
  { vmGeneration, config: changes, platform }: Pick<ProcessWorld, 'vmGeneration' | 'config' | 'platform'>,
): MemberSetup {
  const { clock, prng, rebuilds, schedule, failed, snapshotReceived } = ports
  const { cluster, logger } = host
  const config = { ...configOf(host), ...changes }
  return {
    config,
    clock,
    logger,
    rebuilds,
    events: stub({
      failed,
      snapshotReceived,
      refusalEnded: snapshotReceived,
      roleChanged: ({ role, term }: MemberParts['broker']['log']['role']) => {
        cluster.note(`${host.name} is ${role} in term ${term}`)
        cluster.disturbed()
      },
    }),
    tls: stub(NO_TLS),
    monitoring: stub({ defects: { warnings: () => [] } }),
    access: new AccessSetup(config, clock, logger),
    journal: new Journal(host.name, clock),
    platform: {
      seed: () => prng.uint32(),
      schedule,
      activeMs: () => clock.mono(),
      vmGeneration,
      memory: processMemoryOf(host.member),
      indexStore:
        cluster.settings.delivery?.profile === 'year' ? host.member.directory.indexStore : VOLATILE_INDEX,
      ...platform,
    },
  }
}

function processMemoryOf(member: ServiceMember): ProcessMemory {
  return {
    sample: () => ({
      heapBytes: member.heapBytes,
      heapLimitBytes: Number.POSITIVE_INFINITY,
      bufferBytes: 0,
      anonymousBytes: member.heapBytes,
    }),
    collect: () => undefined,
    shrink: () => undefined,
    collectIncrementally: () => undefined,
  }
}

function configOf({ cluster, id, listed, peer, client, name }: Host): BrokerConfig {
  const defaults = CONFIG_DEFAULTS
  return stub({
    ...defaults,
    group: cluster.group,
    id,
    members: listed,
    listen: { peer, client },
    dataFolder: `/simulated/${name}`,
    nameServers: [],
    raft: {
      ...RAFT_TIMES,
      heartbeatTicks: cluster.settings.heartbeatTicks ?? RAFT_TIMES.heartbeatTicks,
      priorities: Object.fromEntries(cluster.settings.priorities ?? []),
    },
    log: { ...defaults.log, segmentBytes: LOG_SHAPE.segmentBytes, diskReserveBytes: DISK_RESERVE_BYTES },
    retention: cluster.settings.retention,
    transactions: { ...defaults.transactions, checkIntervalMs: 2000, checksMax: 1000 },
  })
}

/** As the function of that name in `src/member`, which cannot run here because it opens real files. */
async function openStorage(
  { cluster, member, logger, id }: Host,
  { clock, rebuilds, failed }: ProcessPorts,
  link: PeerLink,
): Promise<MemberStorage | undefined> {
  const { disk } = member.directory
  const expected = { group: cluster.group, memberId: id, members: [] }
  const identity = await IdentityStore.load(disk, expected).catch((error: unknown) => {
    if (!(error instanceof BrokerError) || error.code !== 'FOLDER_REFUSED') throw error
  })
  if (identity === undefined) return undefined
  const { clusterId, foundedAt } = identity.identity
  member.clusterId = clusterId
  link.open(identity)
  const snapshots = {
    ...link.snapshots(),
    member: { disk, clusterId, historyOf: link.historyOf.bind(link) },
    foundedAt,
    disk,
    examine: examineRows,
    bytesPerSecond: 1 << 24,
  }
  const { tailCacheBytesMax } = cluster.settings
  const options = { clock, logger, snapshots, rebuilds, tailCacheBytesMax }
  const opened = await member.directory.open({ ...options, repair: link.repair(), onFailure: failed })
  const configurations = opened.log.configurations.filter(({ index }) => index > (foundedAt ?? 0))
  return { ...opened, disk, identity, configurations, rebuilds, lock: stub({}) }
}

function serviceOf(parts: MemberParts, access: AccessSetup): Service {
  const { broker, storage, clock, ledgers } = parts
  const { checkpoint } = broker.log.retained
  return {
    parts,
    broker,
    core: serveMethods(parts),
    access,
    admin: new CatalogAdmin(broker.machine, broker.log, broker.settings.retention),
    ledgers,
    ledgerLeader: new LedgerLeader({
      view: ledgers,
      log: broker.log,
      clock,
      term: () => broker.log.role.term,
      requireCurrentWriters: () => broker.ledgerWriters.requireCurrent(),
      admission: broker.admission,
      repeats: broker.repeats,
    }),
    clock: stub(clock),
    disk: stub(storage.disk),
    log: storage.log,
    rebuilds: storage.rebuilds,
    jobs: [...broker.jobs, checkpoint.writeHealth, checkpoint.scrubHealth, storage.log.indexer.health],
  }
}
