/** Hosts and groups in memory, on which the real planner and executor run. Safety violations are collected in `faults`. */
import { BrokerError } from '../../../src/base/errors.ts'
import { SERVED_LEVEL } from '../../../src/broker/machine/levels.ts'
import { judgeGroup } from '../../../src/health/status/verdict/status-verdict.ts'
import { execute } from '../../../src/ops/deploy/execute.ts'
import { installedConfig } from '../../../src/ops/deploy/installed-members.ts'
import { admittedPlan } from '../../../src/ops/deploy/plan/admitted-plan.ts'
import type { Plan } from '../../../src/ops/deploy/plan/plan.ts'
import type { Desired, Facts } from '../../../src/ops/deploy/plan/steps.ts'
import { intentOf } from '../../../src/ops/situation/admit.ts'
import { advising } from '../../../src/ops/situation/advising.ts'
import { observeGroups } from '../../../src/ops/deploy/deployed-cluster.ts'
import { NAMESRV_PATHS } from '../../../src/ops/deployment/host-files.ts'
import { brokerUnitOf, memberConfigPathOf } from '../../../src/ops/deployment/host-set.ts'
import { hostsOf, parseDeployment, type Deployment } from '../../../src/ops/deployment/deployment.ts'
import { state } from '../../cli/made-up.ts'

/** A started member answers, and an admitted one votes, only after this time. */
const DELAY_MS = 400

/** `hosts` is a list, as in `a, b, c`, or names sites, as in `east: [a], west: [b]`. */
export function deploymentOf(hosts: string, groups = '', keys = ''): Deployment {
  return parseDeployment(
    `{version: 1, cluster: c, security: open, ${keys} hostSets: [{${hosts.includes('[') ? `sites: {${hosts}}` : `hosts: [${hosts}]`}, groups: [{name: g0, layout: single}, ${groups}]}]}`,
    'file',
  )
}

/** The plan of a deploy that changes no address. Throws `AdvisedError` if the table refuses it. */
export function checkedPlan(desired: Desired, facts: Facts, withoutSite?: string): Plan {
  const intent = intentOf('deploy', { directory: 'conf', withoutHost: desired.absentHosts, withoutSite })
  return admittedPlan(intent, { desired, facts, moves: [], absences: intent.absences })
}

export class DeploymentModel {
  readonly hosts = new Map()
  readonly groups = new Map()
  readonly founded = new Map()
  readonly joined = new Set<string>()
  readonly faults: string[] = []
  /** The ids of members that answer but are far behind. */
  readonly lagging = new Set<number>()
  /** Called at each point at which a run can be interrupted. */
  beforeAction = (): void => {}
  onUpload = (): void => {}
  allowsDegraded = false
  #nowMs = 0

  copy(): DeploymentModel {
    const { hosts, groups, founded, joined } = this
    const copy = Object.assign(new DeploymentModel(), structuredClone({ hosts, groups, founded, joined }))
    copy.#nowMs = this.#nowMs
    return copy
  }

  advance(ms: number): void {
    this.#nowMs += ms
  }

  host(name: string) {
    if (!this.hosts.has(name))
      this.hosts.set(name, {
        program: '',
        version: '',
        files: new Map(),
        identities: new Map(),
        processes: new Map(),
        active: new Set(),
        enabled: new Set(),
        masked: new Set(),
        pending: new Set(),
        failoverFaults: [],
        damaged: new Set(),
        mounts: new Map(),
      })
    return this.hosts.get(name)
  }

  async plan(deployment: Deployment, version = '1.0.0') {
    const hosts = new Map(hostsOf(deployment).map((name) => [name, this.host(name)]))
    const desired = {
      deployment,
      release: { version, program: version },
      secrets: new Map(),
      absentHosts: [],
      allowsDowntime: false,
      allowsDowngrade: false,
    }
    return checkedPlan(desired, {
      hosts,
      groups: await observeGroups(this),
      founded: this.founded,
      replacedClusterIds: [],
    })
  }

  async deploy(deployment: Deployment, version?: string): Promise<void> {
    const timer = (ms: number, fire: () => void): void => {
      this.#nowMs += ms
      fire()
    }
    const planned = await this.plan(deployment, version)
    if (planned.steps.some(({ type }) => type === 'upload')) this.onUpload()
    const execution = {
      cluster: this,
      clock: { mono: () => this.#nowMs, timer },
      waitMs: 2_000,
      absentHosts: [],
      allowsDowntime: false,
      allowsDegraded: this.allowsDegraded,
      run: async (step) => this.run(step),
      record: (group, value) => this.#act(() => this.founded.set(group, value)),
      report() {},
      waiting() {},
    }
    await advising(intentOf('deploy', { directory: 'conf' }), () => execute(planned, execution))
    if (planned.isPartial) await this.deploy(deployment, version)
  }

  async check() {
    return [...this.groups.values()].flatMap((group) => {
      for (const member of group.members.filter(
        (one) => (one.joining || one.replaces) && one.votesAtMs <= this.#nowMs,
      )) {
        group.members = group.members.filter(({ id }) => id !== member.replaces)
        Object.assign(member, { joining: false, role: member.standby ? 'learner' : 'voter', replaces: 0 })
      }
      const up = this.#up(group)
      const voters = up.filter(({ role }) => role === 'voter').map(({ id }) => id)
      group.leaderId = voters.length < 2 ? 0 : voters.includes(group.leaderId) ? group.leaderId : voters[0]
      const statusOf = ({ id, host }) =>
        state(id, {
          formatLevel: SERVED_LEVEL,
          formatLevelKnown: SERVED_LEVEL,
          ...group,
          problems: this.host(host).processes.get(group.group).config.logLevel === 'warn' ? ['a fault'] : [],
          ...(this.lagging.has(id) && { appliedIndex: 1 }),
          role: id === group.leaderId ? 'leader' : 'follower',
          peers: group.members
            .filter((one) => one.id !== id)
            .map((one) => ({ id: one.id, connected: up.includes(one), refusal: '' })),
        })
      const members = group.members.map((one) => ({
        id: one.id,
        endpoint: one.clientEndpoint,
        error: '',
        status: up.includes(one) ? statusOf(one) : undefined,
      }))
      return up.length === 0 ? [] : judgeGroup({ group: group.group, members })
    })
  }

  async list({ group, leaderId }) {
    const list = this.groups.get(group)
    return leaderId === 0 ? undefined : { ...list, lastIndex: 1 }
  }

  async place({ group }, { id, site }) {
    this.#act(() => Object.assign(this.#member(group, id), { site }))
  }

  async readdress({ group }, { id, peerEndpoint, clientEndpoint }) {
    const member = this.#member(group, id)
    const { config } = this.host(member.host).processes.get(group)
    if (
      !this.#up(this.groups.get(group)).includes(member) ||
      !config.members.some((one) => one.id === id && one.peer === peerEndpoint)
    )
      throw new BrokerError('PEER_REFUSED', `member ${id} does not answer at ${peerEndpoint}`)
    this.#act(() => Object.assign(member, { peerEndpoint, clientEndpoint }))
  }

  async promote({ group }, id: number) {
    this.#act(() => Object.assign(this.#member(group, id), { standby: false, role: 'voter' }))
  }

  async remove({ group }, id: number) {
    const list = this.groups.get(group)
    this.#act(() => (list.members = list.members.filter((one) => one.id !== id)))
  }

  switchTo(site: string): void {
    for (const member of [...this.groups.values()].flatMap(({ members }) => members))
      Object.assign(member, {
        standby: member.site !== site,
        role: member.site === site ? 'voter' : 'learner',
      })
  }

  #member(group: string, id: number) {
    return this.groups.get(group).members.find((one) => one.id === id)
  }

  async transfer({ group }, to: number) {
    this.groups.get(group).leaderId = to
  }

  async admit(_, { set: _set, ...step }) {
    const group = this.groups.get(step.group)
    if (step.id < group.nextId) this.faults.push('an id is reused')
    this.#act(() =>
      group.members.push({
        ...step,
        role: 'learner',
        joining: step.standbySite === undefined,
        standby: step.standbySite !== undefined,
        site: step.standbySite ?? this.#member(step.group, step.oldId)?.site,
        matchIndex: 1,
        replaces: step.oldId,
        votesAtMs: this.#nowMs + DELAY_MS,
      }),
    )
    group.nextId = step.id + 1
    this.#act(() => {})
  }

  async join(groups: readonly string[]) {
    for (const group of groups) this.#act(() => this.joined.add(group))
    return []
  }

  #up({ group, members }) {
    return members.filter(({ id, host }) => {
      const { processes, active } = this.host(host)
      const process = processes.get(group)
      return process?.config.id === id && active.has(process.unit) && process.readyMs <= this.#nowMs
    })
  }

  #act(action: () => unknown): void {
    this.beforeAction()
    action()
  }

  run(step): void {
    const host = this.host(step.host)
    if (step.type === 'update') return this.#update(step, host)
    if (step.type === 'retire') return this.#act(() => host.active.delete(brokerUnitOf(step.set, step.group)))
    if (step.type === 'removeNameServer')
      return this.#act(() => {
        for (const units of [host.active, host.enabled]) units.delete('dledger-namesrv')
        for (const path of NAMESRV_PATHS) host.files.delete(path)
      })
    if (this.groups.has(step.group)) this.faults.push('a second founding')
    const { id, members } = installedConfig(host.files.get(memberConfigPathOf(step.set, step.group)))
    this.#act(() =>
      host.identities.set(step.group, {
        group: step.group,
        clusterId: step.clusterId,
        memberId: id,
        startCount: 1,
        members,
      }),
    )
  }

  /** In the order of the real script. */
  #update({ set, files, program, restarts, enables }, host): void {
    this.#act(() => restarts.forEach((unit) => host.pending.add(unit)))
    const counts = () =>
      [...this.groups.values()].map((group) => this.#up(group).filter(({ role }) => role === 'voter').length)
    const before = counts()
    this.#act(() => restarts.forEach((unit) => host.active.delete(unit)))
    if (counts().some((count, at) => count < 2 && count < before[at]))
      this.faults.push('two members are down')
    this.#act(() => files.forEach(({ path, text }) => host.files.set(path, text)))
    this.#act(() => Object.assign(host, program && { program, version: program }))
    for (const unit of enables) host.enabled.add(unit)
    for (const unit of restarts) {
      this.#act(() => host.active.add(unit))
      const group = set.groups.find(({ name }) => brokerUnitOf(set, name) === unit)
      if (group) this.#start(host, unit, installedConfig(host.files.get(memberConfigPathOf(set, group.name))))
      this.#act(() => host.pending.delete(unit))
    }
  }

  #start(host, unit: string, config): void {
    const { group, id, join } = config
    if (join && !host.identities.has(group))
      host.identities.set(group, { group, clusterId: join, memberId: id, startCount: 0, members: [] })
    const identity = host.identities.get(group)
    if (identity?.memberId !== id) this.faults.push('a member starts without its data')
    identity.startCount++
    host.processes.set(group, {
      unit,
      config,
      program: host.program,
      readyMs: config.logLevel === 'debug' ? Infinity : this.#nowMs + DELAY_MS,
    })
    if (join || this.groups.has(group)) return
    const members = config.members.map((one) => ({
      id: one.id,
      host: one.client.split(':')[0],
      clientEndpoint: one.client,
      peerEndpoint: one.peer,
      role: 'voter',
      joining: false,
      replaces: 0,
    }))
    this.groups.set(group, { group, clusterId: identity.clusterId, members, nextId: 4, committed: true })
  }
}
