/**
 * Calls a `TestCluster` in a worker thread. The thread has its own timers, clock and modules, so neither the fake timers
 * nor the mocks of a test reach it. Rule: this side uses no timer.
 */
import { fileURLToPath } from 'node:url'
import { Worker } from 'node:worker_threads'
import { messageOf } from '../base/errors.ts'
import type { DevSettings } from './dev-process.ts'
import type { TestCluster } from './test-cluster.ts'
import type { WorkerReply, WorkerRequest } from './worker.ts'

const WORKER_PATH = fileURLToPath(new URL('../../dist/testing/worker.cjs', import.meta.url))

/** These variables configure the test's runner or application, and must not change its broker. */
const NOT_INHERITED = /^(?:DLEDGER_|npm_|NODE_OPTIONS$|NODE_V8_COVERAGE$|FORCE_COLOR$)/

type Result<Method extends keyof TestCluster> = Awaited<ReturnType<TestCluster[Method]>>

export class WorkerCalls {
  readonly #worker: Worker
  /** Rule: the worker keeps the process alive only while a call is pending. */
  readonly #pending = new Map<number, (reply: WorkerReply) => void>()
  #lastId = 0
  #endReason: string | undefined
  #stopping: Promise<void> | undefined

  constructor(settings: DevSettings) {
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !NOT_INHERITED.test(name)))
    this.#worker = new Worker(WORKER_PATH, { workerData: settings, env, execArgv: [] })
    this.#worker.on('message', (reply: WorkerReply) => this.#settle(reply))
    this.#worker.on('error', (error) =>
      this.#end(`the thread of the test broker failed: ${messageOf(error)}`),
    )
  }

  async call<Method extends keyof TestCluster>(
    method: Method,
    ...args: Parameters<TestCluster[Method]>
  ): Promise<Result<Method>> {
    if (this.#endReason !== undefined) throw new Error(this.#endReason)
    return (await this.#request(method, args)) as Result<Method>
  }

  /** Fails the pending calls, and ends the cluster and the thread. */
  stop(): Promise<void> {
    return (this.#stopping ??= this.#shutDown())
  }

  async #shutDown(): Promise<void> {
    if (this.#endReason !== undefined) return
    this.#end('the broker was stopped')
    try {
      await this.#request('stop', [])
    } finally {
      this.#worker.ref()
      await this.#worker.terminate()
    }
  }

  async #request(method: keyof TestCluster, args: readonly unknown[]): Promise<unknown> {
    const id = ++this.#lastId
    this.#worker.ref()
    this.#worker.postMessage({ id, method, args } satisfies WorkerRequest, [])
    const reply = await new Promise<WorkerReply>((resolve) => this.#pending.set(id, resolve))
    if ('error' in reply) throw new Error(reply.error)
    return reply.result
  }

  #settle(reply: WorkerReply): void {
    this.#pending.get(reply.id)?.(reply)
    if (this.#pending.delete(reply.id) && this.#pending.size === 0) this.#worker.unref()
  }

  #end(reason: string): void {
    this.#endReason ??= reason
    for (const id of this.#pending.keys()) this.#settle({ id, error: reason })
  }
}
