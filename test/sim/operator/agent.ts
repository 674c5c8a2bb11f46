/** Implements `HostAgent` on the simulated hosts. Each method follows its script in `ssh-agent.ts`. */
import { createHash } from 'node:crypto'
import { text as textOf } from 'node:stream/consumers'
import { withSavedIds } from '../../../src/backup/restored-members.ts'
import { nodeId } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import type { MemberAddresses } from '../../../src/dledger/membership/member-details.ts'
import type { HostAgent, HostMember } from '../../../src/ops/deploy/host-agent.ts'
import type { HostFacts } from '../../../src/ops/deploy/observe.ts'
import { memberConfig } from '../../../src/ops/deployment/host-files.ts'
import {
  brokerUnitOf,
  dataDirectoryOf,
  type HostSet,
  memberConfigPathOf,
} from '../../../src/ops/deployment/host-set.ts'
import { enable, install, runStep } from './host-steps.ts'
import { fail, type Immediate, type Session } from './session.ts'
import { runSiteStep } from './site-steps.ts'
import { configIn, isInstalled, startUnit } from './units.ts'
import {
  type Address,
  answers,
  directoryAt,
  type Host,
  hostNamed,
  MOUNT,
  newData,
  setAside,
  visibleOn,
} from './world.ts'
import { SilenceError } from '../../../src/ops/probe.ts'
import { secretsOn } from './revoked-keys.ts'

/** `locked`: the hosts whose locks this agent holds. */
export function simulatedAgent(session: Session, locked: readonly string[] = []): HostAgent {
  const { world } = session
  const reach = (name: string): Host => {
    const lost = locked.find((one) => !answers(hostNamed(world, one)))
    if (lost !== undefined)
      throw new BrokerError('INCOMPLETE', `a lock was lost: ${lost}: the connection ended`)
    const host = hostNamed(world, name)
    if (!answers(host)) throw new SilenceError(`${name}: No route to host`)
    return host.refuses?.includes('ssh') ? fail(host, 'Permission denied (publickey).') : host
  }
  const unitOf = ({ set, group }: HostMember): string => brokerUnitOf(set, group.name)
  const agent: Immediate<HostAgent> = {
    lock(names) {
      for (const name of names) reach(name)
      return { ...simulatedAgent(session, names), [Symbol.dispose]() {} }
    },
    readRecord: (name) => reach(name).record,
    writeRecord(name, text) {
      const host = reach(name)
      session.point('write the record', host)
      host.record = text
    },
    readSecrets: (name) => secretsOn(reach(name)),
    observe: (set, name) => factsOf(reach(name), set),
    upload(name, { program }) {
      const host = reach(name)
      if (!(program in host.programs)) session.point('upload', host)
      host.programs[program] = true
    },
    run: (step) => runStep(session, reach(step.host), step),
    setAside({ host: name, set, group, program, clusterId }) {
      const [host, path] = [reach(name), dataDirectoryOf(set, group)]
      session.point(`set aside ${group}`, host)
      delete host.running[brokerUnitOf(set, group)]
      if (!(program in host.programs)) fail(host, `${program}-cli: No such file or directory`)
      const data = visibleOn(host)[path]?.data
      return data?.clusterId === clusterId && data.fenced === undefined
        ? undefined
        : setAside(world, host, path)
    },
    deleteSetAside(name, _program, path) {
      const host = reach(name)
      session.point('delete a copy', host)
      for (const { copies } of Object.values(visibleOn(host))) delete copies[path]
    },
    stop(member) {
      const [host, unit] = [reach(member.host), unitOf(member)]
      if (unit in host.running) session.point(`stop ${member.group.name}`, host)
      delete host.running[unit]
    },
    start(member) {
      const [host, unit] = [reach(member.host), unitOf(member)]
      if (!isInstalled(host, unit)) fail(host, `Unit ${unit} not found.`)
      if (!(unit in host.running)) session.point(`start ${member.group.name}`, host)
      startUnit(world, host, unit)
    },
    runCli: (member, words, streams) => runSiteStep(session, reach(member.host), member, words, streams),
    setBackups: (name) => void reach(name),
    measure({ host, set, group }) {
      const { data } = visibleOn(reach(host))[dataDirectoryOf(set, group.name)] ?? {}
      return { freeBytes: 2 ** 40, usedBytes: data === undefined ? 0 : 2 ** 20, copies: [] }
    },
    checkConfig({ host }) {
      if (reach(host).program === '') fail({ name: host }, 'dledger: command not found')
    },
    async restore(member, clusterId, input) {
      const backup = await textOf(input)
      if (!session.isOver) restoreMember(session, reach(member.host), member, clusterId, Number(backup))
    },
    startRestored(member) {
      const [host, { set, group }] = [reach(member.host), member]
      session.point(`start the restored ${group.name}`, host)
      const [path, text] = [memberConfigPathOf(set, group.name), memberConfig(set, group, host.name)]
      if (host.files[path] !== text) delete host.running[unitOf(member)]
      install(session, host, path, text)
      enable(session, host, unitOf(member))
      const refusal = startUnit(world, host, unitOf(member))
      if (refusal !== undefined) fail(host, refusal)
      delete host.pending[unitOf(member)]
    },
  }
  return session.guard(agent) as HostAgent
}

function factsOf(host: Host, set: HostSet): HostFacts {
  const identities = set.groups.flatMap(({ name }) => {
    const data = visibleOn(host)[dataDirectoryOf(set, name)]?.data
    if (data === undefined) return []
    const { clusterId, group, memberId, startCount, members, foundedAt, fenced, peers } = data
    const identity = {
      clusterId,
      group,
      memberId,
      startCount,
      members: [...members],
      foundedAt,
      fenced,
      peers: { ...peers },
    }
    return [[name, identity] as const]
  })
  const firstUser = host.files['/etc/dledger/secrets/first-user.yaml']
  return {
    program: host.program,
    version: host.program.split('/')[2] ?? '',
    files: new Map(Object.entries(host.files)),
    firstUserHash: firstUser && createHash('sha256').update(firstUser).digest('hex'),
    identities: new Map(identities),
    damaged: new Set(),
    mounts: new Map(set.groups.map(({ name }) => [dataDirectoryOf(set, name), host.isMounted ? MOUNT : '/'])),
    lacksGroupsDisk: false,
    failoverFaults: [],
    active: new Set(Object.keys(host.running)),
    enabled: new Set(Object.keys(host.enabled)),
    masked: new Set(),
    pending: new Set(Object.keys(host.pending)),
  }
}

/** Follows `restoreDirectory`. */
function restoreMember(
  session: Session,
  host: Host,
  { set, group }: HostMember,
  clusterId: string,
  id: number,
): void {
  const { world, owner } = session
  const config = configIn(memberConfig(set, group, host.name))
  const { log, voters } = world.backups[id] ?? fail(host, 'the backup is unreadable')
  session.point(`restore ${group.name}`, host)
  const directory = directoryAt(host, config.data)
  if (directory.data !== undefined) fail(host, `${config.data} already contains member data`)
  const branded = (one: Address): MemberAddresses => ({ ...one, id: nodeId(one.id) })
  const known = withSavedIds(config.members.map(branded), voters.map(branded))
  const members = (known ?? config.members).map((one) => one.id)
  const memberId = members[config.members.findIndex((one) => one.id === config.id)] ?? config.id
  const data = newData(world, { owner, group: group.name, memberId, clusterId, members })
  directory.data = {
    ...data,
    log,
    term: log.at(-1)?.term ?? 0,
    foundedAt: log.length,
    ...(known && { known }),
  }
}
