/** Gathers the outcomes of one connection's claims, so that a turn of the event loop makes one `settle`. */
import type { Receipt, Settlement } from '../../../broker/api/amqp.ts'
import type { Task, WorkQueue } from '../../../core/holder/work-queue.ts'
import { faultOfResult } from './faults.ts'
import type { Fault } from './ports.ts'
import type { Requests } from './requests.ts'

const SETTLEMENTS_PER_REQUEST_MAX = 1_024

export type Outcome = Settlement['outcome']

export interface SettlementsOptions {
  readonly connection: number
  readonly requests: Requests
  readonly work: WorkQueue
  /** Ends the connection after a refused `settle`, because nothing else would release the claims of that request. */
  readonly fail: (fault: Fault) => void
}

export class Settlements {
  readonly #options: SettlementsOptions
  #gathered: Settlement[] = []

  constructor(options: SettlementsOptions) {
    this.#options = options
  }

  add(receipt: Receipt, outcome: Outcome): void {
    const count = this.#gathered.push(settlementOf(receipt, outcome))
    if (count === 1) this.#options.work.add(this.flush)
    if (count === SETTLEMENTS_PER_REQUEST_MAX) this.flush()
  }

  /** Calls `done` when all earlier outcomes and requests are in the log. */
  after(done: () => void): void {
    this.flush()
    this.#options.requests.after(done)
  }

  readonly flush: Task = () => {
    const settlements = this.#gathered
    if (settlements.length === 0) return
    const { connection, requests, fail } = this.#options
    this.#gathered = []
    requests.submit({ type: 'settle', connection, settlements }, (result) => {
      if (result.type !== 'done') fail(faultOfResult(result))
    })
  }
}

export function settlementOf({ group, queue, offset, attempt }: Receipt, outcome: Outcome): Settlement {
  return { group, queue, offset, attempt, outcome }
}
