/** Runs the whole `deploy` procedure on the model, whose members here also have a disk reserve and format levels. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { judgeGroup } from '../../../src/health/status/verdict/status-verdict.ts'
import { deploy, type DeployResult } from '../../../src/ops/deploy/deploy.ts'
import type { DeployRequest } from '../../../src/ops/deploy/deploy-run.ts'
import { temporaryDirectory } from '../sites/two-sites.ts'
import { DeploymentModel } from './deployment-model.ts'

/** The highest format level of a version is its major number. */
function levelOf(version: string): number {
  return Number.parseInt(version, 10)
}

export class ModelDeployer {
  readonly model = new DeploymentModel()
  readonly directory = temporaryDirectory()
  /** The reports, notes and questions of the last run. */
  lines: string[] = []
  /** The hosts of the last run's restarts, in order. */
  restarted: string[] = []
  /** The answers to the next questions. Further questions are confirmed. */
  answers: boolean[] = []
  isInteractive = true
  /** By group, the active format level. */
  readonly levels = new Map<string, number>()
  readonly #records = new Map<string, string>()
  #nowMs = 0

  /** `keys` are lines at the top level of the file, and `groupKeys` are keys of the group in flow style. */
  write(keys = '', { hosts = 'a, b, c', groupKeys = '' } = {}): this {
    const set = `{hosts: [${hosts}], groups: [{name: g0, layout: single, ${groupKeys}}]}`
    const text = `version: 1\ncluster: c\nsecurity: open\n${keys}\nhostSets: [${set}]\n`
    writeFileSync(join(this.directory, 'deployment.yaml'), text)
    return this
  }

  get record() {
    return JSON.parse(readFileSync(join(this.directory, 'applied.json'), 'utf8'))
  }

  get versions(): string[] {
    return [...this.model.hosts.values()].map(({ version }) => version)
  }

  deploy(version = '1.0.0', flags: Partial<DeployRequest> = {}): Promise<DeployResult> {
    this.lines = []
    this.restarted = []
    const { model } = this
    const log = (text: string): void => void this.lines.push(text)
    const agent = {
      lock: async () => agent,
      readRecord: async (host) => this.#records.get(host),
      writeRecord: async (host, text) => void this.#records.set(host, text),
      observe: async (_, host) => structuredClone(model.host(host)),
      upload: async () => {},
      run: async (step) => {
        if (step.restarts?.length > 0) this.restarted.push(step.host)
        model.run(step)
      },
      [Symbol.dispose]() {},
    }
    const cluster = {
      check: () => this.#check(),
      list: (group) => model.list(group),
      transfer: (group, to) => model.transfer(group, to),
      admit: (group, step) => model.admit(group, step),
      [Symbol.dispose]() {},
    }
    const timer = (ms: number, fire: () => void): void => {
      this.#nowMs += ms
      model.advance(ms)
      fire()
    }
    const operator = {
      report: log,
      note: log,
      startProgress: () => ({ update() {}, end() {}, [Symbol.dispose]() {} }),
      isInteractive: this.isInteractive,
      confirm: async (question: string) => {
        log(question)
        return this.answers.shift() ?? true
      },
    }
    return deploy(
      { directory: this.directory, waitMs: 2_000, ...flags },
      {
        agent,
        operator,
        clock: { mono: () => this.#nowMs, wall: () => this.#nowMs, timer },
        openCluster: () => cluster,
        readRelease: () => ({ version, program: version, formatLevel: levelOf(version) }),
      },
    )
  }

  /** As a real member does, one that lacks its disk reserve stays connected, and the leader reports its shortage. */
  async #check() {
    return (await this.model.check()).map(({ group, members, leaderId }) => {
      const processOf = ({ endpoint }) => this.model.host(endpoint.split(':')[0]).processes.get(group)
      const known = members.map((one) => (one.status ? levelOf(processOf(one).program) : 0))
      const formatLevel = Math.max(this.levels.get(group) ?? 1, Math.min(...known))
      this.levels.set(group, formatLevel)
      const reserveOf = (one): number => processOf(one)?.config.log?.diskReserveBytes ?? 0
      const isShort = members.some((one) => one.status && reserveOf(one) > one.status.diskFreeBytes)
      const statusOf = (one, at: number) => ({
        ...one.status,
        formatLevel,
        formatLevelKnown: known[at],
        diskReserveBytes: reserveOf(one),
        ...(isShort && one.id === leaderId && { problems: ['a member lacks its disk reserve'] }),
      })
      return judgeGroup({
        group,
        members: members.map((one, at) => ({ ...one, status: one.status && statusOf(one, at) })),
      })
    })
  }
}

/** A running group on the hosts a, b and c, which a leads. */
export async function deployedModel(keys = '', version = '1.0.0'): Promise<ModelDeployer> {
  const deployer = new ModelDeployer().write(keys)
  await deployer.deploy(version)
  return deployer
}
