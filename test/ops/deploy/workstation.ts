/** Runs the whole of `deploy` and `restore` from real directories, on a `DeploymentModel`. */
import { createHash } from 'node:crypto'
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'
import { deploy } from '../../../src/ops/deploy/deploy.ts'
import { memberConfig } from '../../../src/ops/deployment/host-files.ts'
import { brokerUnitOf, dataDirectoryOf, memberConfigPathOf } from '../../../src/ops/deployment/host-set.ts'
import { parseRecord } from '../../../src/ops/record/deployment-record.ts'
import { restore } from '../../../src/ops/restore/restore.ts'
import { temporaryDirectory } from '../sites/two-sites.ts'
import { DeploymentModel } from './deployment-model.ts'
import { FakePorts } from './fake-ports.ts'
import { STORE_FOLDERS } from '../../../src/base/file-systems.ts'

export const DATA = '/var/lib/dledger'

export function directoryWith(hosts = 'a, b, c', group = 'g0'): string {
  const directory = temporaryDirectory()
  writeFileSync(
    join(directory, 'deployment.yaml'),
    `version: 1
cluster: c
security: open
settings: {log: {segmentBytes: 64MiB}, logLevel: info}
hostSets: [{hosts: [${hosts}], groups: [{name: ${group}, layout: single}]}]
`,
  )
  return directory
}

export function copyOf(directory: string): string {
  const copy = temporaryDirectory()
  cpSync(directory, copy, { recursive: true })
  return copy
}

export function edit(directory: string, from: string, to: string): void {
  const path = join(directory, 'deployment.yaml')
  writeFileSync(path, readFileSync(path, 'utf8').replace(from, to))
}

export class Workstation {
  readonly model = new DeploymentModel()
  /** The hosts whose data disk is not mounted. */
  readonly unmounted = new Set<string>()
  /** By host, the mount point of a log on another disk, and the target of its link. */
  readonly logDisks = new Map<string, { mount: string; target?: string }>()
  /** The file system of a data or store directory. */
  fileSystemOf = (_host: string, _path: string): string => '8:1'
  /** For each directory that was set aside, its host and its cluster id. */
  readonly setAside: string[] = []
  readonly deleted: string[] = []
  readonly restored: string[] = []
  freeBytes = 2 ** 40
  readonly ports = new FakePorts(
    {
      observe: (set, host) => this.#observe(set, host),
      upload() {},
      setBackups() {},
      checkConfig() {},
      run: (step) => this.model.run(step),
      stop: ({ host, set, group }) => this.model.host(host).active.delete(brokerUnitOf(set, group.name)),
      measure: ({ host, group }) => ({
        freeBytes: this.freeBytes,
        usedBytes: this.model.host(host).identities.has(group.name) ? 100 : 0,
        copies: [],
      }),
      setAside: (step) => this.#setAside(step),
      deleteSetAside: (host, _program, path) => this.deleted.push(`${host}:${path}`),
      restore: ({ host, set, group: { name: group } }, clusterId) => {
        const identity = {
          group,
          clusterId,
          memberId: set.hosts.indexOf(host) + 1,
          startCount: 1,
          members: [1, 2, 3],
        }
        this.model.host(host).identities.set(group, identity)
        this.restored.push(host)
      },
      startRestored: (member) => this.#startRestored(member),
    },
    this.model,
  )

  deploy(directory: string, flags = {}) {
    return this.#finish(deploy({ directory, waitMs: 5_000, ...flags }, this.ports))
  }

  restore(directory: string, flags = {}) {
    const from = { host: undefined, path: '/backups' }
    return this.#finish(
      restore({ directory, from, scratch: '/var/tmp', waitMs: 5_000, ...flags }, this.ports),
    )
  }

  recordOn(host: string) {
    return parseRecord(this.ports.records.get(host) ?? '', host)
  }

  logLevels(): string[] {
    return ['a', 'b', 'c'].map((host) => this.model.host(host).processes.get('g0').config.logLevel)
  }

  powerOff(...hosts: string[]): void {
    for (const host of hosts) {
      this.ports.off.add(host)
      this.model.host(host).active.clear()
    }
  }

  /** Fails the first call of `method` on `host`. */
  failOnce(method: string, host: string): void {
    this.ports.beforeCall = (name, at) => {
      if (name !== method || at !== host) return
      this.ports.beforeCall = () => {}
      throw new Error('interrupted')
    }
  }

  /** Leaves the hosts as version 0.3.0 does. */
  forgetRecords(): void {
    this.ports.records.clear()
  }

  #finish<Result>(work: Promise<Result>): Promise<Result> {
    return this.ports.finish(work, (ms) => this.model.advance(ms))
  }

  #observe(set, host: string) {
    const { processes: _, ...facts } = this.model.host(host)
    const isMounted = !this.unmounted.has(host)
    const mounts = new Map(set.groups.map(({ name }) => [dataDirectoryOf(set, name), isMounted ? DATA : '/']))
    const { mount = mounts.get(DATA), target } = this.logDisks.get(host) ?? {}
    if (mount !== undefined) mounts.set(`${DATA}/log`, mount)
    const paths = set.groups
      .map(({ name }) => dataDirectoryOf(set, name))
      .flatMap((data) => [data, ...STORE_FOLDERS.map((folder) => `${data}/${folder}`)])
    const firstUser = facts.files.get('/etc/dledger/secrets/first-user.yaml')
    return structuredClone({
      ...facts,
      firstUserHash: firstUser && createHash('sha256').update(firstUser).digest('hex'),
      version: facts.program && '1.0.0',
      mounts,
      fileSystems: new Map(paths.map((path) => [path, this.fileSystemOf(host, path)])),
      links: new Map(target === undefined ? [] : [[`${DATA}/log`, target]]),
      ...(!isMounted && { identities: new Map() }),
    })
  }

  #setAside({ host, set, group, clusterId }): string | undefined {
    const { identities, active } = this.model.host(host)
    const held = identities.get(group)?.clusterId
    active.delete(brokerUnitOf(set, group))
    if (held === undefined || held === clusterId) return undefined
    identities.delete(group)
    this.setAside.push(`${host} ${held}`)
    return `${DATA}/before-${clusterId}`
  }

  #startRestored({ host, set, group }): void {
    const { identities, active } = this.model.host(host)
    const unit = brokerUnitOf(set, group.name)
    if (active.has(unit)) return
    if (this.model.groups.get(group.name)?.clusterId !== identities.get(group.name).clusterId)
      this.model.groups.delete(group.name)
    const files = [{ path: memberConfigPathOf(set, group.name), text: memberConfig(set, group, host) }]
    this.model.run({ type: 'update', host, set, files, restarts: [unit], enables: [unit] })
  }
}

/** A workstation whose directory has deployed the hosts a, b and c. */
export async function deployed(): Promise<{ station: Workstation; conf: string }> {
  const [station, conf] = [new Workstation(), directoryWith()]
  await station.deploy(conf)
  station.ports.lines.length = 0
  return { station, conf }
}

/** The hosts have revision 2 from `conf`. `other` has recorded `count` revisions after the first, which reached no host. */
export async function forked(count: number): Promise<{ station: Workstation; conf: string; other: string }> {
  const { station, conf } = await deployed()
  const other = copyOf(conf)
  station.ports.beforeCall = (method) => {
    if (method === 'writeRecord') throw new Error('interrupted')
  }
  for (const [from, to] of [
    ['logLevel', 'retention: {hours: 100}, logLevel'],
    ['100', '200'],
  ].slice(0, count)) {
    edit(other, from, to)
    await expect(station.deploy(other)).rejects.toThrow('interrupted')
  }
  station.ports.beforeCall = () => {}
  edit(conf, 'info', 'error')
  await station.deploy(conf)
  return { station, conf, other }
}
