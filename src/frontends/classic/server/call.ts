/** One request while it runs: its caller, its time and its signal. It has no timer until the signal is used. */
import type { Permission } from '../../../auth/permission.ts'
import type { Principal } from '../../../auth/principal.ts'
import { BrokerError } from '../../../base/errors.ts'
import type { Clock } from '../../../base/ports.ts'
import { Aborter, type Signal } from '../../../base/signal.ts'
import type { Call, Command, ListenerName, PeerAddress } from '../api.ts'
import type { Caller } from './access.ts'

/** The time for a request whose handler states none. Java clients wait 3 s for most responses. */
export const REQUEST_MS = 2_700

/** What the entry member knows of a request, and tells the leader. */
export interface CallFacts {
  readonly peer: PeerAddress
  readonly listener: ListenerName
  readonly requestKey: Uint8Array
  /** Absent if access control is off, or if a member makes the request on its own behalf. */
  readonly caller: Caller | undefined
  readonly isConfined: boolean
  readonly dueMono: number
  readonly checked?: Command | undefined
}

export class RunningCall implements Call, CallFacts {
  readonly peer: PeerAddress
  readonly listener: ListenerName
  readonly requestKey: Uint8Array
  readonly caller: Caller | undefined
  readonly isConfined: boolean
  readonly dueMono: number
  /** The request as the client sent it, if this member has checked its fields. */
  readonly checked: Command | undefined
  readonly #clock: Clock
  readonly #parent: Signal | undefined
  #aborter: Aborter | undefined
  #cleanUp: (() => void) | undefined

  /** The signal also aborts with `parent`. */
  constructor(facts: CallFacts, clock: Clock, parent?: Signal) {
    this.peer = facts.peer
    this.listener = facts.listener
    this.requestKey = facts.requestKey
    this.caller = facts.caller
    this.isConfined = facts.isConfined
    this.dueMono = facts.dueMono
    this.checked = facts.checked
    this.#clock = clock
    this.#parent = parent
  }

  get principal(): Principal | undefined {
    return this.caller?.principal
  }

  may(permission: Permission): boolean {
    return this.caller?.may(permission) ?? true
  }

  require(permission: Permission): void {
    this.caller?.require(permission)
  }

  remainingMs(): number {
    return Math.max(0, this.dueMono - this.#clock.mono())
  }

  get signal(): Signal {
    if (this.#aborter !== undefined) return this.#aborter
    const aborter = new Aborter()
    this.#aborter = aborter
    const cancel = (): void =>
      aborter.abort(new BrokerError('CANCELLED', 'the client is gone, or the member stops'))
    const cancelTimer = this.#clock.timer(this.remainingMs(), () =>
      aborter.abort(new BrokerError('TIMEOUT', 'the request deadline has passed')),
    )
    if (this.#parent?.aborted === true) cancel()
    else this.#parent?.addEventListener('abort', cancel, { once: true })
    this.#cleanUp = () => {
      cancelTimer()
      this.#parent?.removeEventListener('abort', cancel)
    }
    return aborter
  }

  /** Releases the timer and the listeners. */
  finish(): void {
    this.#cleanUp?.()
  }
}
