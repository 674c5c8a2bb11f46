/** Measures the memory of this process, and runs its garbage collector. */
import { readFileSync } from 'node:fs'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/** The heap and buffer sizes include garbage. */
export interface MemorySample {
  readonly heapBytes: number
  /** V8 ends the process when the heap reaches this size. */
  readonly heapLimitBytes: number
  readonly bufferBytes: number
  /** Resident memory that the kernel cannot reclaim, which excludes mapped files. */
  readonly anonymousBytes: number
}

/** The port through which `MemoryGuard` sees the process. */
export interface ProcessMemory {
  sample(): MemorySample
  /** Runs a full collection. The next sample no longer counts the garbage. */
  collect(): void
}

let collectGarbage: (() => void) | undefined

export const PROCESS_MEMORY: ProcessMemory = {
  sample() {
    const heap = getHeapStatistics()
    return {
      heapBytes: heap.used_heap_size,
      heapLimitBytes: heap.heap_size_limit,
      bufferBytes: heap.external_memory,
      anonymousBytes: anonymousBytes(),
    }
  },
  collect() {
    if (collectGarbage === undefined) {
      setFlagsFromString('--expose-gc')
      collectGarbage = runInNewContext('gc') as () => void
    }
    // Otherwise another thread frees the buffers later, and the next sample still counts them.
    setFlagsFromString('--no-concurrent-array-buffer-sweeping')
    collectGarbage()
    setFlagsFromString('--concurrent-array-buffer-sweeping')
  },
}

function anonymousBytes(): number {
  try {
    const kibibytes = /^RssAnon:\s+(\d+)/m.exec(readFileSync('/proc/self/status', 'latin1'))?.[1]
    if (kibibytes !== undefined) return Number(kibibytes) * 1024
  } catch {
    // There is no /proc, or no free descriptor.
  }
  return 0
}
