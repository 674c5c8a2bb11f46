/**
 * The logical processes of a workload: sender loops that run until stopped and receiver loops that run until the end,
 * each with its own client. The start and end of every operation are recorded in the history.
 */
import { sleep } from '../../harness/wait.ts'
import { BrokerError } from '../../src/base/errors.ts'
import type { Client } from '../../src/client/index.ts'
import { connectApplication } from '../clients/application.ts'
import { LightClient } from '../clients/light.ts'
import type { Answer, Operation } from '../history.ts'
import type { WorkloadSetting } from './workload.ts'

const PAUSE_MS = 50
/** The maximum time for retrying one operation. */
const REPEAT_MS_MAX = 60_000
/** The shorter retry limit after sending has stopped. */
const LAST_REPEATS_MS = 15_000
/** Missing messages count as lost after this long without a delivery. A claim hides a message for ten seconds. */
const IDLE_MS_MAX = 30_000
const DRAIN_MS_MAX = 90_000

/** A process runs one operation at a time. After an unknown outcome it takes a new number. */
export interface Process {
  number: number
}

export class Workers {
  readonly setting: WorkloadSetting
  readonly #closables: { close(): void | Promise<void> }[] = []
  readonly #senders: Promise<void>[] = []
  readonly #receivers: Promise<void>[] = []
  #sending = true
  #receiving = true
  #giveUpAt = Number.POSITIVE_INFINITY
  #numbers = 0

  constructor(setting: WorkloadSetting) {
    this.setting = setting
  }

  process(): Process {
    return { number: this.#numbers++ }
  }

  /** A client that calls the n-th member first. `end` closes it. */
  light(n: number, clientId?: string): LightClient {
    const client = this.owned(new LightClient(this.setting.addresses, n, clientId))
    // An outage moves all clients to one group. A later partition would then find no receiver on the other side.
    this.setting.groups?.onRecovery(() => client.returnToFirstMember())
    return client
  }

  /** `count` public clients, of which the n-th calls the n-th member first. `end` closes them. */
  applications(count: number): Promise<Client[]> {
    const open = async (n: number): Promise<Client> =>
      this.owned(await connectApplication(this.setting.addresses, n))
    return Promise.all(Array.from({ length: count }, (_, n) => open(n)))
  }

  owned<T extends { close(): void | Promise<void> }>(closable: T): T {
    this.#closables.push(closable)
    return closable
  }

  /** Starts `count` loops that call `step` at a combined `rate` per second, until `stopSending`. */
  sends(
    count: number,
    rate: number,
    step: (n: number, process: Process, round: number) => Promise<void>,
  ): void {
    const pauseMs = (count * 1_000) / rate
    const loop = async (n: number): Promise<void> => {
      const process = this.process()
      let round = 0
      while (this.#sending) {
        const due = performance.now() + pauseMs
        await step(n, process, round++)
        await sleep(Math.max(0, due - performance.now()))
      }
    }
    for (let n = 0; n < count; n++) this.#senders.push(loop(n))
  }

  /** Starts `count` loops that run until `end`. A step that makes no progress returns false, and the loop pauses. */
  receives(count: number, step: (n: number, process: Process) => Promise<boolean>): void {
    const loop = async (n: number): Promise<void> => {
      const process = this.process()
      while (this.#receiving) if (!(await step(n, process))) await sleep(PAUSE_MS)
    }
    for (let n = 0; n < count; n++) this.#receivers.push(loop(n))
  }

  /** Makes one attempt. Returns its result or its error. */
  async once<T extends Answer>(
    process: Process,
    operation: Operation,
    attempt: () => Promise<T>,
  ): Promise<T | BrokerError> {
    const { history } = this.setting
    const ref = history.invoke(process.number, operation)
    try {
      const answer = await attempt()
      history.ok(process.number, ref, recordedFields(answer))
      return answer
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      this.#failed(process, ref, error, error.outcome === 'unknown')
      return error
    }
  }

  /** Retries an idempotent operation while its outcome is unknown or its error is transient. */
  async withRetries<T extends Answer>(
    process: Process,
    operation: Operation,
    attempt: () => Promise<T>,
  ): Promise<T | BrokerError> {
    const { history } = this.setting
    const ref = history.invoke(process.number, operation)
    const end = performance.now() + REPEAT_MS_MAX
    let unknown = false
    for (;;) {
      try {
        const answer = await attempt()
        history.ok(process.number, ref, recordedFields(answer))
        return answer
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error
        unknown ||= error.outcome === 'unknown'
        if (!isRetryable(error) || performance.now() > Math.min(end, this.#giveUpAt)) {
          this.#failed(process, ref, error, unknown)
          return error
        }
        await sleep(PAUSE_MS)
      }
    }
  }

  /** Records several operations that share one call, which is attempted at most `tries` times. */
  async together(
    process: Process,
    operations: readonly Operation[],
    tries: number,
    attempt: () => Promise<void>,
  ): Promise<void> {
    const { history } = this.setting
    const refs = operations.map((operation) => history.invoke(process.number, operation))
    let unknown = false
    for (let tried = 1; ; tried++) {
      try {
        await attempt()
        for (const ref of refs) history.ok(process.number, ref)
        return
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error
        unknown ||= error.outcome === 'unknown'
        if (isRetryable(error) && tried < tries) continue
        for (const ref of refs) this.#failed(process, ref, error, unknown)
        return
      }
    }
  }

  #failed(process: Process, ref: number, error: BrokerError, unknown: boolean): void {
    const { history } = this.setting
    history[unknown ? 'info' : 'fail'](process.number, ref, `${error.code} ${error.message}`)
    if (unknown) process.number = this.#numbers++
  }

  async stopSending(): Promise<void> {
    this.#sending = false
    this.#giveUpAt = performance.now() + LAST_REPEATS_MS
    await Promise.all(this.#senders)
  }

  /** See `drained`. */
  drain(missing: () => number): Promise<boolean> {
    return drained(missing)
  }

  /** Stops the receivers and closes all clients. */
  async end(): Promise<void> {
    this.#receiving = false
    await Promise.all(this.#receivers)
    for (const one of this.#closables) await one.close()
  }
}

/** The fields of an answer that the history records. */
function recordedFields({ seen, value, id }: Answer): Answer {
  return {
    ...(seen === undefined ? {} : { seen }),
    ...(value === undefined ? {} : { value }),
    ...(id === undefined ? {} : { id }),
  }
}

/** Whether a retry may succeed, at this member or another. */
function isRetryable({ outcome, code }: BrokerError): boolean {
  return outcome === 'unknown' || code === 'BUSY' || code === 'NO_LEADER' || code === 'CLOSED'
}

/**
 * Waits until no message is missing, or until deliveries stop, in which case the missing messages are lost. Returns
 * false if messages were still arriving at the timeout.
 */
export async function drained(missing: () => number): Promise<boolean> {
  const end = performance.now() + DRAIN_MS_MAX
  let [left, since] = [missing(), performance.now()]
  while (left > 0 && performance.now() - since < IDLE_MS_MAX) {
    if (performance.now() > end) return false
    await sleep(PAUSE_MS)
    if (missing() !== left) [left, since] = [missing(), performance.now()]
  }
  return true
}
