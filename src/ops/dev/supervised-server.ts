/** Runs one server of a development cluster as a service manager would, and keeps its last reported role. */
import { readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { BrokerError } from '../../base/errors.ts'
import type { ChildMessage } from '../../config/config.ts'
import type { MemberOrder } from './control.ts'
import type { DevServer, Launch, ServerPlan } from './dev-server.ts'
import { endText, killLine } from './process-texts.ts'

const RESTART_MS = 3_000
const LOG_TAIL_CHARACTERS = 2_000

type Role = Extract<ChildMessage, { type: 'role' }>

export interface SupervisedOptions extends Omit<ServerPlan, 'firstOrders'> {
  readonly name: string
  /** The index of a member's broker group. */
  readonly group: number | undefined
  /** The server stays down after it has ended, and its log is deleted with the cluster. */
  readonly isEphemeral: boolean
  readonly launch: Launch
  firstOrders(): readonly MemberOrder[]
  /** The server has reported a new role or a failure, or was restarted. */
  changed(text: string): void
  ended(error: BrokerError): void
}

export class SupervisedServer {
  readonly name: string
  readonly group: number | undefined
  readonly #options: SupervisedOptions
  #running: DevServer | undefined
  #role: Role | undefined
  #restart: NodeJS.Timeout | undefined
  #isStopping = false

  constructor(options: SupervisedOptions) {
    this.name = options.name
    this.group = options.group
    this.#options = options
  }

  /** `undefined` while the server is down. */
  get running(): DevServer | undefined {
    return this.#running
  }

  /** The last report of the current run. */
  get role(): Role | undefined {
    return this.#role
  }

  /** Resolves when the server's ports are open. Rejects with the server's own error. */
  start(): Promise<void> {
    const options = this.#options
    this.#isStopping = false
    return new Promise((resolve, reject) => {
      let failure: string | undefined
      const server = options.launch(
        { ...options, firstOrders: options.firstOrders() },
        {
          message: (message) => {
            if (this.#running !== server) return
            if (message.type === 'ready') resolve()
            if (message.type === 'role') this.#roleChanged(server.pid, message)
            if (message.type !== 'failed') return
            failure ??= message.message
            options.changed(`${this.name}: ${message.message}`)
          },
          ended: (code, signal) => {
            const text = endText(this.name, server.pid, code, signal)
            const error = this.#startError(failure, text)
            reject(error)
            this.#ended(text, error)
          },
        },
      )
      this.#running = server
    })
  }

  /** Ends the server, which then stays down until `start`. */
  async end(how: 'stop' | 'kill'): Promise<void> {
    this.#isStopping = true
    clearTimeout(this.#restart)
    await this.#running?.[how]()
  }

  #roleChanged(pid: number, role: Role): void {
    const previous = this.#role && roleText(this.name, pid, this.#role)
    this.#role = role
    const text = roleText(this.name, pid, role)
    if (text !== previous) this.#options.changed(text)
  }

  #ended(text: string, error: BrokerError): void {
    const options = this.#options
    this.#running = undefined
    this.#role = undefined
    if (this.#isStopping) return
    options.ended(error)
    if (options.isEphemeral) return options.changed(text)
    options.changed(`${text}; restarting it in ${RESTART_MS / 1_000} s`)
    this.#restart = setTimeout(() => {
      // A start that fails is reported and repeated like any other end.
      this.start().catch(() => {})
      options.changed(`${this.name} was restarted, pid ${this.#running?.pid ?? 0}`)
    }, RESTART_MS)
  }

  #startError(failure: string | undefined, end: string): BrokerError {
    const { isEphemeral, logFile } = this.#options
    const why = isEphemeral
      ? (failure ?? `${end}\n${tailOf(logFile)}`.trimEnd())
      : `${failure ?? end} (its log is in ${dirname(logFile)})`
    return new BrokerError('CLOSED', `${this.name} cannot start: ${why}`)
  }
}

function tailOf(file: string): string {
  try {
    return readFileSync(file, 'utf8').slice(-LOG_TAIL_CHARACTERS)
  } catch {
    return ''
  }
}

function roleText(name: string, pid: number, { role, term, leaderId }: Role): string {
  if (role === 'leader')
    return `${name} leads in term ${term}    (${killLine(pid, process.platform === 'win32')} kills it)`
  if (role === 'follower' && leaderId !== 0) return `${name} follows member ${leaderId} in term ${term}`
  return `${name} is ${role} in term ${term}`
}
