/**
 * Stores a history in a file, one event per line, because an hour's run has millions of events. An interrupted run
 * leaves the events recorded so far.
 */
import { appendFileSync, closeSync, openSync, readSync } from 'node:fs'
import { GroupTimeout } from '../harness/group.ts'
import { type EventStore, type HistoryEvent, isWrite } from './history.ts'

const PERIOD_MS = 1_000
const CHUNK_BYTES = 4 * 1024 * 1024
const NEW_LINE = 10

export class HistoryFile implements EventStore {
  readonly #path: string
  readonly #listeners = new Set<(event: HistoryEvent) => void>()
  #fresh: HistoryEvent[] = []

  /** Creates the file, and appends new events every second. */
  constructor(path: string) {
    this.#path = path
    appendFileSync(path, '')
    setInterval(() => this.write(), PERIOD_MS).unref()
  }

  add(event: HistoryEvent): void {
    this.#fresh.push(event)
    for (const listener of this.#listeners) listener(event)
  }

  /** Waits until a write that begins after this call is acknowledged. Rejects with `GroupTimeout`. */
  nextWrite(msMax: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const writes = new Set<number>()
      const listener = (event: HistoryEvent): void => {
        if (event.t === 'invoke' && isWrite(event.v)) writes.add(event.i)
        if (event.t !== 'ok' || !writes.has(event.ref)) return
        this.#listeners.delete(listener)
        clearTimeout(timer)
        resolve()
      }
      const timer = setTimeout(() => {
        this.#listeners.delete(listener)
        reject(new GroupTimeout(`no write was acknowledged within ${msMax} ms`))
      }, msMax)
      this.#listeners.add(listener)
    })
  }

  /** Appends the buffered events now, for example before the process exits. */
  write(): void {
    if (this.#fresh.length === 0) return
    appendFileSync(this.#path, this.#fresh.map((event) => `${JSON.stringify(event)}\n`).join(''))
    this.#fresh = []
  }

  /** Reads all events back. */
  all(): readonly HistoryEvent[] {
    this.write()
    const events: HistoryEvent[] = []
    const file = openSync(this.#path, 'r')
    let chunk = Buffer.alloc(CHUNK_BYTES)
    for (let at = 0; ;) {
      const bytes = chunk.subarray(0, readSync(file, chunk, 0, chunk.byteLength, at))
      const end = bytes.lastIndexOf(NEW_LINE) + 1
      if (bytes.byteLength === 0) break
      if (end === 0) {
        chunk = Buffer.alloc(2 * chunk.byteLength)
        continue
      }
      for (const line of bytes.toString('utf8', 0, end - 1).split('\n')) {
        events.push(JSON.parse(line) as HistoryEvent)
      }
      at += end
    }
    closeSync(file)
    return events
  }
}
