/**
 * Writes whole blocks with O_DIRECT, bypassing the page cache. Otherwise a log that grows by 50 MB/s makes the kernel
 * allocate memory at the same rate, which may cost more than the writes themselves.
 *
 * This is only an optimization: the caller writes any remaining bytes the usual way.
 */
import { constants, write } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { promisify } from 'node:util'
import { BLOCK_BYTES } from '../base/limits.ts'
import { hasCode } from './has-code.ts'

/** The maximum size of one write. */
const STAGE_BYTES = 4 * 1024 * 1024
const WASM_PAGE_BYTES = 64 * 1024

declare const WebAssembly: { readonly Memory: new (pages: { initial: number }) => { buffer: ArrayBuffer } }

const writeAt = promisify(write)

/** A file and its second handle, which is opened for direct writes. */
interface Target {
  readonly file: FileHandle
  readonly direct: FileHandle
}

/** One for each disk. It serves one write at a time, and keeps only the most recently written file open. */
export class DirectWriter {
  readonly #flags: number
  #stage: Uint8Array | undefined
  #target: Target | undefined
  #isBusy = false
  #isPossible = process.platform === 'linux'

  /** `flags` are the open flags that make the files' writes durable. */
  constructor(flags: number) {
    this.#flags = flags | constants.O_WRONLY | constants.O_DIRECT
  }

  /** Whether it can write these chunks now. Their position and total length must be block-aligned. */
  takes(chunks: readonly Uint8Array[], position: number): boolean {
    if (!this.#isPossible || this.#isBusy || position % BLOCK_BYTES !== 0) return false
    return chunks.reduce((bytes, chunk) => bytes + chunk.byteLength, 0) % BLOCK_BYTES === 0
  }

  /**
   * Writes a prefix of chunks that `takes` accepted, and resolves with the number of bytes written. If direct writes
   * are unsupported, it resolves with 0 and accepts no more chunks. Rejects with the system error of the write.
   */
  async write(file: FileHandle, chunks: readonly Uint8Array[], position: number): Promise<number> {
    this.#isBusy = true
    try {
      if (this.#target?.file !== file) await this.#turnTo(file)
      if (this.#target === undefined || this.#stage === undefined) return this.#giveUp()
      const bytes = copyInto(this.#stage, chunks)
      return (await writeAt(this.#target.direct.fd, this.#stage, 0, bytes, position)).bytesWritten
    } catch (error) {
      // The disk needs a larger alignment. Nothing has been written.
      if (hasCode(error, 'EINVAL')) return this.#giveUp()
      throw error
    } finally {
      this.#isBusy = false
    }
  }

  /** Call it before closing the file, with no write to it in progress. */
  async leave(file: FileHandle): Promise<void> {
    const target = this.#target
    if (target?.file !== file) return
    this.#target = undefined
    await target.direct.close()
  }

  async #turnTo(file: FileHandle): Promise<void> {
    if (this.#target !== undefined) await this.leave(this.#target.file)
    try {
      // The buffer must be block-aligned too. Node guarantees no alignment, but WebAssembly memory is page-aligned.
      this.#stage ??= new Uint8Array(
        new WebAssembly.Memory({ initial: STAGE_BYTES / WASM_PAGE_BYTES }).buffer,
      )
      // Reopen by descriptor, because the path may now refer to another file.
      this.#target = { file, direct: await open(`/proc/self/fd/${file.fd}`, this.#flags) }
    } catch {
      // Too little address space, no /proc, or a file system without direct writes. The target stays unset.
    }
  }

  #giveUp(): 0 {
    this.#isPossible = false
    return 0
  }
}

/** Copies as many bytes as fit, and returns their number. */
function copyInto(stage: Uint8Array, chunks: readonly Uint8Array[]): number {
  let end = 0
  for (const chunk of chunks) {
    const part = chunk.subarray(0, stage.byteLength - end)
    stage.set(part, end)
    end += part.byteLength
  }
  return end
}
