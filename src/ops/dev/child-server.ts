/** A server of the development cluster in a child process. It ends with this process, because its IPC channel closes. */
import { type ChildProcess, fork, spawn } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { z } from 'zod'
import { ALLOCATOR_ENVIRONMENT } from '../../config/allocator.ts'
import { withoutOverrides } from '../../config/environment.ts'
import { PROGRAM_PATH } from '../program-path.ts'
import type { MemberOrder } from './control.ts'
import {
  type DevServer,
  MEMBER_ENTRY,
  type OrderMessage,
  type ServerEvents,
  type ServerPlan,
} from './dev-server.ts'

/** A process that has not stopped by then is killed. */
const STOP_MS_MAX = 4_500

const MESSAGE = z.discriminatedUnion('type', [
  z.object({ type: z.literal('ready'), pid: z.number() }),
  z.object({ type: z.literal('role'), role: z.string(), term: z.number(), leaderId: z.number() }),
  z.object({ type: z.literal('failed'), code: z.string(), message: z.string() }),
  z.object({ type: z.literal('reply'), id: z.number(), error: z.string().optional() }),
])

export class ChildServer implements DevServer {
  readonly pid: number
  readonly #child: ChildProcess
  readonly #ended: Promise<void>
  /** By the id of an unanswered order. */
  readonly #replies = new Map<number, (error: string | undefined) => void>()
  #lastId = 0
  /** A paused process cannot notice that its supervisor was killed, so this shell resumes it then. */
  #resumer: ChildProcess | undefined

  constructor(plan: ServerPlan, events: ServerEvents) {
    const log = openSync(plan.logFile, 'a')
    const isMember = plan.command === 'broker'
    const child = fork(PROGRAM_PATH, [isMember ? MEMBER_ENTRY : plan.command, '-c', plan.configFile], {
      stdio: ['ignore', log, log, 'ipc'],
      execArgv: [],
      env: { ...ALLOCATOR_ENVIRONMENT, ...withoutOverrides(process.env) },
    })
    closeSync(log)
    this.#child = child
    this.pid = child.pid ?? 0
    child.on('message', (received) => {
      const message = MESSAGE.safeParse(received).data
      if (message?.type === 'reply') this.#replies.get(message.id)?.(message.error)
      else if (message !== undefined) events.message(message)
    })
    // A process that cannot even be started ends without an exit event.
    this.#ended = new Promise((resolve) => child.on('error', resolve).once('exit', resolve)).then(() => {
      this.resume()
      for (const reply of this.#replies.values()) reply('the member ended before it replied')
      return events.ended(child.exitCode, child.signalCode)
    })
    if (isMember) this.#send({ id: 0, orders: plan.firstOrders })
  }

  get isPaused(): boolean {
    return this.#resumer !== undefined
  }

  async order(order: MemberOrder): Promise<void> {
    const id = ++this.#lastId
    const error = await new Promise<string | undefined>((resolve) => {
      this.#replies.set(id, resolve)
      this.#send({ id, orders: [order] })
    })
    this.#replies.delete(id)
    if (error !== undefined) throw new Error(error)
  }

  pause(): void {
    if (process.platform === 'win32') throw new Error('pause needs SIGSTOP, which Windows lacks')
    this.#resumer ??= spawn('/bin/sh', ['-c', `read line; kill -CONT ${this.pid}`], {
      stdio: ['pipe', 'ignore', 'ignore'],
    }).on('error', () => {})
    this.#child.kill('SIGSTOP')
  }

  resume(): void {
    if (this.#resumer === undefined) return
    this.#resumer.kill('SIGKILL')
    this.#resumer = undefined
    this.#child.kill('SIGCONT')
  }

  async stop(): Promise<void> {
    this.resume()
    if (this.#child.connected) this.#child.disconnect()
    const cutOff = setTimeout(() => this.#child.kill('SIGKILL'), STOP_MS_MAX)
    await this.#ended
    clearTimeout(cutOff)
  }

  kill(): Promise<void> {
    this.#child.kill('SIGKILL')
    return this.#ended
  }

  /** A channel fails only when the process ends, and its end rejects the open orders. */
  #send(message: OrderMessage): void {
    if (this.#child.connected) this.#child.send(message, () => {})
  }
}
