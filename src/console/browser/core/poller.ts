/** Repeats a request while the page is visible. Requests never overlap, and a stopped poller reports nothing. */
import { ApiError } from './api-error.ts'

/** Each denied request is a line in the audit log, so an open page repeats it rarely. */
const DENIED_PAUSE_MS = 60_000

export interface PollerOptions<Data> {
  readonly load: (signal: AbortSignal) => Promise<Data>
  /** The pause between the end of a request and the start of the next; 0 loads once. */
  readonly pollMs: number
  readonly isVisible: () => boolean
  readonly onData: (data: Data) => void
  readonly onError: (error: unknown) => void
}

export class Poller<Data> {
  readonly #options: PollerOptions<Data>
  readonly #stop = new AbortController()
  #timer: ReturnType<typeof setTimeout> | undefined
  #isRunning = false
  /** A request is due, and waits for the running one to end or for the page to become visible. */
  #isDue = false

  constructor(options: PollerOptions<Data>) {
    this.#options = options
  }

  /** Loads now, or right after the running request, whose response may predate a change. */
  refresh(): void {
    clearTimeout(this.#timer)
    this.#isDue = true
    if (!this.#isRunning && !this.#stop.signal.aborted) void this.#run()
  }

  /** Call when the page's visibility has changed. */
  resume(): void {
    if (this.#isDue && this.#options.isVisible()) this.refresh()
  }

  stop(): void {
    clearTimeout(this.#timer)
    this.#stop.abort()
  }

  async #run(): Promise<void> {
    const { load, pollMs, onData, onError } = this.#options
    const { signal } = this.#stop
    this.#isDue = false
    this.#isRunning = true
    let pauseMs = pollMs
    try {
      const data = await load(signal)
      if (!signal.aborted) onData(data)
    } catch (error) {
      if (!signal.aborted) onError(error)
      if (error instanceof ApiError && error.code === 'FORBIDDEN') pauseMs = Math.max(pollMs, DENIED_PAUSE_MS)
    }
    this.#isRunning = false
    if (this.#isDue) return this.refresh()
    if (pollMs === 0 || signal.aborted) return
    this.#timer = setTimeout(() => {
      this.#isDue = true
      this.resume()
    }, pauseMs)
  }
}
