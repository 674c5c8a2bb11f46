/** Ports without ssh, sockets, a terminal or real time, around a model of the hosts and their members. */
import { BrokerError } from '../../../src/base/errors.ts'
import type { DeployedCluster } from '../../../src/ops/deploy/deployed-cluster.ts'
import type { DeploymentPorts } from '../../../src/ops/deploy/deployment-ports.ts'
import type { HostAgent } from '../../../src/ops/deploy/host-agent.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'
import { SilenceError } from '../../../src/ops/probe.ts'

const TICK_MS = 250

export class FakePorts implements DeploymentPorts {
  readonly clock = new ManualClock()
  /** The reports, notes and questions, in order. */
  readonly lines: string[] = []
  readonly locked = new Set<string>()
  readonly contacted = new Set<string>()
  readonly off = new Set<string>()
  /** The hosts that reject the ssh key. */
  readonly refusing = new Set<string>()
  /** The text of each host's record. */
  readonly records = new Map<string, string>()
  /** Called before each call to a host, with the method's name. */
  beforeCall = (_method: string, _host: string): void => {}
  answer = true
  readonly agent: HostAgent
  readonly openCluster: DeploymentPorts['openCluster']
  readonly operator: DeploymentPorts['operator'] = {
    report: (text) => void this.lines.push(text),
    note: (text) => void this.lines.push(text),
    startProgress: () => ({ update() {}, end() {}, [Symbol.dispose]() {} }),
    isInteractive: true,
    confirm: async (question) => {
      this.lines.push(question)
      return this.answer
    },
  }

  /** `methods` are those of `HostAgent` beyond the locks and the records. */
  constructor(methods: Record<string, (...args) => unknown>, cluster: DeployedCluster) {
    const all = {
      readRecord: (host) => this.records.get(host),
      writeRecord: (host, text) => void this.records.set(host, text),
      ...methods,
    }
    const calls = Object.entries(all).map(([name, method]) => [
      name,
      async (...args) => {
        const host = name === 'observe' ? args[1] : (args[0].host ?? args[0])
        this.contacted.add(host)
        if (this.off.has(host)) throw new SilenceError(`${host}: no route to host`)
        if (this.refusing.has(host))
          throw new BrokerError('INCOMPLETE', `${host}: Permission denied (publickey).`)
        this.beforeCall(name, host)
        return method(...args)
      },
    ])
    const lock = async (hosts: readonly string[]) => {
      for (const host of hosts) this.locked.add(host)
      return { ...this.agent, [Symbol.dispose]: () => this.locked.clear() }
    }
    this.agent = { ...Object.fromEntries(calls), lock }
    const bound = [
      'check',
      'list',
      'transfer',
      'admit',
      'place',
      'readdress',
      'promote',
      'remove',
      'join',
      'rejoin',
    ]
    this.openCluster = () => ({
      ...Object.fromEntries(bound.map((name) => [name, (...args) => cluster[name](...args)])),
      probe: async (host, group) =>
        cluster.probe?.(host, group) ?? { type: 'silent', reason: `${host}: no route to host` },
      [Symbol.dispose]() {},
    })
  }

  readRelease(): ReturnType<DeploymentPorts['readRelease']> {
    return { version: '1.0.0', program: '/opt/1.0.0/dledger', upload: async () => {} }
  }

  openBackups(): ReturnType<DeploymentPorts['openBackups']> {
    return {
      find: async (group) => ({ group, backup: 'newest', savedAtMs: 1, segmentBytes: 2 ** 26, bytes: 1 }),
      verify: async () => {},
      export: async () => {},
    }
  }

  /** Moves the clock until `work` settles. `onTick` gets each advance in milliseconds. */
  async finish<Result>(work: Promise<Result>, onTick?: (ms: number) => void): Promise<Result> {
    const state = { isDone: false }
    const end = (): boolean => (state.isDone = true)
    work.then(end, end)
    while (!state.isDone) {
      await settle()
      onTick?.(TICK_MS)
      this.clock.advance(TICK_MS)
    }
    await settle()
    return work
  }
}
