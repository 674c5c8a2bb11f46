/** Counts the function calls, allocations and system calls of this process. */
import { readFileSync } from 'node:fs'
import { Session } from 'node:inspector'
import { GCProfiler, getHeapStatistics } from 'node:v8'
import { sum } from '../support/report.ts'
import type { Counts } from './record.ts'

export interface Reading {
  readonly counts: Counts
  /** The key is `URL#OFFSET`. */
  readonly callsByFunction: Readonly<Record<string, number>>
}

/** Must be created before the counted code is loaded. */
export class Meter {
  readonly #session = new Session()
  readonly #collections = new GCProfiler()
  #heap = getHeapStatistics()
  #systemCalls = 0

  constructor() {
    this.#session.connect()
    this.#session.post('Profiler.enable')
    this.#session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false })
  }

  start(): void {
    this.#takeCalls()
    globalThis.gc?.()
    this.#systemCalls = systemCalls()
    this.#collections.start()
    this.#heap = getHeapStatistics()
  }

  stop(): Reading {
    const heap = getHeapStatistics()
    const { statistics } = this.#collections.stop()
    const freed = (size: 'usedHeapSize' | 'externalMemory'): number =>
      sum(statistics.map((run) => run.beforeGC.heapStatistics[size] - run.afterGC.heapStatistics[size]))
    const callsByFunction = this.#takeCalls()
    const functions = Object.entries(callsByFunction)
    const nodeCalls = sum(functions.map(([place, calls]) => (place.startsWith('node:') ? calls : 0)))
    const counts = {
      calls: sum(Object.values(callsByFunction)) - nodeCalls,
      nodeCalls,
      heapBytes: heap.used_heap_size - this.#heap.used_heap_size + freed('usedHeapSize'),
      bufferBytes: heap.external_memory - this.#heap.external_memory + freed('externalMemory'),
      systemCalls: systemCalls() - this.#systemCalls,
    }
    return { counts, callsByFunction }
  }

  /** Resets V8's counters. A session in the same thread answers synchronously. */
  #takeCalls(): Record<string, number> {
    const calls: Record<string, number> = {}
    this.#session.post('Profiler.takePreciseCoverage', (error, coverage) => {
      if (error !== null) throw error
      for (const { url, functions } of coverage.result) {
        for (const { startOffset, count } of functions.flatMap(({ ranges }) => ranges))
          if (count > 0) calls[`${url}#${startOffset}`] = count
      }
    })
    return calls
  }
}

/** The reads and writes of all threads, on sockets, files and the event loop's wake-up descriptor. */
function systemCalls(): number {
  const counters = readFileSync('/proc/self/io', 'latin1').matchAll(/^sysc[rw]: (\d+)/gm)
  return sum([...counters].map(([, count]) => Number(count)))
}
