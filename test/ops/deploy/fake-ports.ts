/** Ports without ssh, sockets, a terminal or real time, around a model of the hosts and their members. */
import { once } from 'node:events'
import type { Readable } from 'node:stream'
import { assert } from 'vitest'
import type { DeployedCluster } from '../../../src/ops/deploy/deployed-cluster.ts'
import type { DeploymentPorts } from '../../../src/ops/deploy/deployment-ports.ts'
import type { Hosts } from '../../../src/ops/hosts/hosts.ts'
import { ManualClock, settle } from '../../support/manual-clock.ts'

const TICK_MS = 250

export class FakePorts implements DeploymentPorts {
  readonly clock = new ManualClock()
  /** The reports, notes and questions, in order. */
  readonly lines: string[] = []
  readonly locked = new Set<string>()
  answer = true
  readonly hosts: Hosts
  readonly localShell: Hosts = { run: () => assert.fail('no script runs on this machine') }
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

  /** `run` gets every script but those that hold a lock. */
  constructor(run: Hosts['run'], cluster: DeployedCluster) {
    this.hosts = {
      run: async (host, script, options) => {
        if (!script.includes('echo locked')) return run(host, script, options)
        this.locked.add(host)
        options?.output?.write('locked\n')
        await once((options?.input as Readable).resume(), 'end')
        this.locked.delete(host)
        return ''
      },
    }
    this.openCluster = () => Object.assign(cluster, { [Symbol.dispose]() {} })
  }

  readRelease(): ReturnType<DeploymentPorts['readRelease']> {
    return { version: '1.0.0', program: '/opt/1.0.0/dledger', upload: async () => {} }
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
