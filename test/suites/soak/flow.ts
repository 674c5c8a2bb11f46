/** The steady traffic of one topic over one protocol. A session that fails or expires is replaced by one at the next member. */
import { messageOf } from '../../../src/base/errors.ts'
import { Arrivals } from './arrivals.ts'
import type { Protocol, Send, Session } from './protocols.ts'
import { abortable, type Run, WAIT_MS_MAX } from './run.ts'
import type { Member } from './site.ts'

export const SMALL_BYTES = 200
/** Odd, so that the large body of a burst reaches every queue of a client that takes its queues in turn. */
const BURST_MESSAGES = 3
const CALL_MS_MAX = 30_000

export interface FlowOptions extends Pick<Session, 'topic' | 'user' | 'caPath'> {
  readonly protocol: Protocol
  readonly members: readonly Member[]
  readonly sessionMs: number
  readonly burstEveryMs: number
  /** The size of the last body of each burst. The others are small. */
  readonly bodyBytes: number
  /** How long a message is meant to wait before it is consumed. */
  readonly heldMs: number
}

export class Flow {
  readonly options: FlowOptions
  readonly arrivals = new Arrivals()
  readonly counts = { acknowledged: 0, sessions: 0, failures: 0, calmFailures: 0 }
  /** The latencies outside faults. The sampler empties both lists. */
  readonly latenciesMs = { send: [] as number[], delivery: [] as number[] }
  isSending = true
  readonly #run: Run
  #acknowledgedSentMs = -Infinity

  constructor(run: Run, options: FlowOptions) {
    this.#run = run
    this.options = options
  }

  /** Runs until the run ends, and then rejects. */
  async start(): Promise<never> {
    for (;;) for (const member of this.options.members) await this.#session(member)
  }

  /** Whether a message that was sent after `sinceMs` has been acknowledged and, unless it is held, one has arrived. */
  hasProgressed(sinceMs: number): boolean {
    return (
      this.#acknowledgedSentMs > sinceMs && (this.options.heldMs > 0 || this.arrivals.newestSentMs > sinceMs)
    )
  }

  checkLoss(): void {
    const { topic, heldMs } = this.options
    const ids = this.arrivals.missing(this.#run.nowMs - heldMs - WAIT_MS_MAX)
    if (ids.length > 0)
      throw new Error(`${topic}: these acknowledged messages did not arrive: ${ids.join(', ')}`)
  }

  async #session({ addresses, server }: Member): Promise<void> {
    const run = this.#run
    const { protocol, topic, user, caPath, sessionMs, burstEveryMs, bodyBytes } = this.options
    const ending = new AbortController()
    const { signal } = ending
    const fail = (error: unknown): void => ending.abort(error)
    const watchdog = setTimeout(() => fail(new Error('no answer')), burstEveryMs + CALL_MS_MAX)
    this.counts.sessions++
    try {
      const opening = protocol({ topic, addresses, user, caPath, signal, fail, deliver: this.#deliver })
      const send = await abortable(Promise.resolve(opening), signal)
      for (const endMs = run.nowMs + sessionMs; run.nowMs < endMs; watchdog.refresh()) {
        signal.throwIfAborted()
        const sends = Array.from({ length: this.isSending ? BURST_MESSAGES : 0 }, (_, at) =>
          this.#send(send, at === BURST_MESSAGES - 1 ? bodyBytes : SMALL_BYTES, signal),
        )
        // Without jitter, flows would stay in step after a fault and delay each other for the rest of the run.
        const pause = run.sleep(burstEveryMs * (0.5 + Math.random()))
        await abortable(Promise.all([...sends, pause]), signal)
      }
    } catch (error) {
      fail(error)
      run.signal.throwIfAborted()
      const isCalm = run.calmSinceMs < run.nowMs
      this.counts[isCalm ? 'calmFailures' : 'failures']++
      run.note(`${topic} failed at ${server.name}${isCalm ? ' without a fault' : ''}: ${messageOf(error)}`)
      await run.sleep(1_000)
    } finally {
      clearTimeout(watchdog)
      ending.abort()
    }
  }

  async #send(send: Send, bytes: number, signal: AbortSignal): Promise<void> {
    const sentMs = this.#run.nowMs
    const { id, body } = this.arrivals.issue(bytes, sentMs)
    try {
      await abortable(send(body, id), signal)
    } catch (error) {
      this.arrivals.excuse(id)
      throw error
    }
    this.counts.acknowledged++
    this.#acknowledgedSentMs = sentMs
    this.#time('send', sentMs)
  }

  readonly #deliver = (body: string): void => {
    try {
      const sentMs = this.arrivals.arrive(body)
      if (sentMs !== undefined) this.#time('delivery', sentMs)
    } catch (error) {
      this.#run.abort(new Error(`${this.options.topic}: ${messageOf(error)}`))
    }
  }

  #time(kind: 'send' | 'delivery', sentMs: number): void {
    if (this.options.heldMs === 0 && sentMs > this.#run.calmSinceMs)
      this.latenciesMs[kind].push(this.#run.nowMs - sentMs)
  }
}
