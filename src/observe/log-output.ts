/**
 * Writes log lines to a file or to standard error, and never makes the program wait for a full or stalled output. Lines
 * wait in a bounded queue, and further ones are dropped. pino's own destination retries without end when the process exits.
 *
 * Node joins its pool threads at exit, so pipes, sockets and terminals are written without blocking. A file has no such mode.
 */
import {
  close,
  constants,
  fstat,
  fstatSync,
  mkdirSync,
  open,
  openSync,
  type Stats,
  statSync,
  write,
  writeSync,
} from 'node:fs'
import { mkdir, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { messageOf } from '../base/errors.ts'

const QUEUED_LOG_BYTES_MAX = 4 * 1024 * 1024
/** PIPE_BUF: a write up to this size is not interleaved with those of other processes. */
const PIPE_WRITE_BYTES = 4096
const FILE_WRITE_BYTES = 256 * 1024
const RETRY_MS = 100
const POLL_MS = 10
/** How long an exit waits for the reader of a full pipe. */
const FLUSH_MS_MAX = 500
/** An output is reported when it has accepted nothing for this long. */
const BLOCKED_MS = 5_000
const FILE_MODE = 0o600

export class LogOutput {
  /** `undefined` is standard error. */
  readonly #file: string | undefined
  readonly #onDropped: (lines: number) => void
  #descriptor: number
  readonly #writeBytesMax: number
  /** Without the bytes of the write in progress. */
  readonly #queue: Buffer[] = []
  #queuedBytes = 0
  #droppedLines = 0
  #reportedLines = 0
  #state: 'idle' | 'writing' | 'retrying' = 'idle'
  #isSealed = false
  #progressMono = 0
  #failure: string | undefined
  /** Set while the file is due to be opened again. */
  #onReopenFailure: ((error: unknown) => void) | undefined

  /** Throws if the file cannot be opened. `onDropped` is called when the output has caught up after it dropped lines. */
  constructor(file: string | undefined, onDropped: (lines: number) => void) {
    this.#file = file
    this.#onDropped = onDropped
    this.#descriptor = file === undefined ? openStandardError() : openFile(file)
    this.#writeBytesMax = fstatSync(this.#descriptor).isFile() ? FILE_WRITE_BYTES : PIPE_WRITE_BYTES
  }

  get droppedLines(): number {
    return this.#droppedLines
  }

  /** A sentence for the operator while the output is blocked. */
  get warning(): string | undefined {
    if (this.#state === 'idle' || performance.now() - this.#progressMono < BLOCKED_MS) return undefined
    return `log lines cannot be written to ${this.#file ?? 'standard error'}: ${this.#failure ?? 'the output is stalled'}`
  }

  write(line: string): void {
    if (this.#isSealed) return
    if (this.#queuedBytes >= QUEUED_LOG_BYTES_MAX) {
      this.#droppedLines++
      return
    }
    const bytes = Buffer.from(line)
    this.#queue.push(bytes)
    this.#queuedBytes += bytes.length
    this.#wake()
  }

  /** Opens the file by its path before the next write. After a failure the old file stays in use. */
  reopen(onFailure: (error: unknown) => void): void {
    if (this.#file === undefined) return
    this.#onReopenFailure = onFailure
    this.#wake()
  }

  /** Accepts no more lines. Resolves with false if a system call of this output has not returned after `msMax`. */
  async seal(msMax: number): Promise<boolean> {
    this.#isSealed = true
    // Polls are counted, so that a pause of the whole process is not taken for a stall.
    for (let ms = 0; this.#state === 'writing' && ms < msMax; ms += POLL_MS) await sleep(POLL_MS)
    return this.#state !== 'writing'
  }

  /** Writes as much of the queue as the output accepts, before it returns. */
  flush(): void {
    for (let waitedMs = 0; this.#queue.length > 0;) {
      const bytes = this.#take()
      try {
        this.#putBack(bytes.subarray(writeSync(this.#descriptor, bytes)))
      } catch (error) {
        this.#putBack(bytes)
        if (!isPipeFull(error) || waitedMs >= FLUSH_MS_MAX) return
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS)
        waitedMs += POLL_MS
      }
    }
  }

  #wake(): void {
    if (this.#state !== 'idle') return
    this.#progressMono = performance.now()
    void this.#drain()
  }

  /** Never rejects. */
  async #drain(): Promise<void> {
    while (this.#queue.length > 0 || this.#onReopenFailure !== undefined) {
      this.#state = 'writing'
      if (this.#file !== undefined) await this.#reopenIfDue(this.#file)
      if (await this.#writeSome()) continue
      this.#state = 'retrying'
      await sleep(RETRY_MS, undefined, { ref: false })
    }
    this.#state = 'idle'
    const lines = this.#droppedLines - this.#reportedLines
    this.#reportedLines = this.#droppedLines
    if (lines > 0) this.#onDropped(lines)
  }

  async #writeSome(): Promise<boolean> {
    const bytes = this.#take()
    try {
      const { bytesWritten } = await promisify(write)(this.#descriptor, bytes)
      this.#putBack(bytes.subarray(bytesWritten))
      this.#progressMono = performance.now()
      this.#failure = undefined
      return true
    } catch (error) {
      this.#putBack(bytes)
      this.#failure = isPipeFull(error) ? undefined : messageOf(error)
      return false
    }
  }

  /** A deleted file is replaced too, because its lines would be lost and its space would never be freed. */
  async #reopenIfDue(file: string): Promise<void> {
    const old = await promisify(fstat)(this.#descriptor).catch(() => undefined)
    const onFailure = this.#onReopenFailure
    if (onFailure === undefined && !(old?.isFile() === true && old.nlink === 0)) return
    this.#onReopenFailure = undefined
    try {
      await mkdir(dirname(file), { recursive: true })
      const descriptor = await promisify(open)(
        file,
        flagsFor(await stat(file).catch(() => undefined)),
        FILE_MODE,
      )
      close(this.#descriptor, () => {})
      this.#descriptor = descriptor
    } catch (error) {
      onFailure?.(error)
    }
  }

  /** Removes the lines of one write from the queue. */
  #take(): Buffer {
    let [count, size] = [0, 0]
    for (const { length } of this.#queue) {
      if (count > 0 && size + length > this.#writeBytesMax) break
      count++
      size += length
    }
    this.#queuedBytes -= size
    return Buffer.concat(this.#queue.splice(0, count), size)
  }

  #putBack(bytes: Buffer): void {
    if (bytes.length > 0) this.#queue.unshift(bytes)
    this.#queuedBytes += bytes.length
  }
}

function openFile(file: string): number {
  mkdirSync(dirname(file), { recursive: true })
  return openSync(file, flagsFor(statSync(file, { throwIfNoEntry: false })), FILE_MODE)
}

/** A named pipe that has no reader yet can be opened without waiting only for reading and writing. */
function flagsFor(stats: Stats | undefined): number {
  const { O_APPEND, O_CREAT, O_NOCTTY, O_NONBLOCK, O_RDWR, O_WRONLY } = constants
  return (stats?.isFIFO() === true ? O_RDWR : O_WRONLY) | O_APPEND | O_CREAT | O_NOCTTY | O_NONBLOCK
}

/**
 * Creating `process.stderr` makes a pipe or socket non-blocking. A terminal stays blocking, and another process that shares
 * a pipe can change its mode, so those two are opened anew where that is permitted.
 */
function openStandardError(): number {
  const { fd, isTTY } = process.stderr
  if (!isTTY && !fstatSync(fd).isFIFO()) return fd
  try {
    return openSync(`/proc/self/fd/${fd}`, constants.O_WRONLY | constants.O_NOCTTY | constants.O_NONBLOCK)
  } catch {
    return fd
  }
}

function isPipeFull(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'EAGAIN'
}
