/**
 * Writes whole blocks past the page cache (O_DIRECT). A log that grows by 50 MB a second takes as much new memory from the
 * system otherwise, which may cost more than the writing does
 * (docs/decisions/0031-large-appends-pass-the-page-cache.md).
 *
 * It is only ever a faster way: what it does not write, its caller writes as usual.
 */
import { constants, write } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { promisify } from 'node:util'
import { BLOCK_BYTES } from '../base/limits.ts'
import { hasCode } from './has-code.ts'

/** So much is written by one call. */
const STAGE_BYTES = 4 * 1024 * 1024
const WASM_PAGE_BYTES = 64 * 1024

declare const WebAssembly: { readonly Memory: new (pages: { initial: number }) => { buffer: ArrayBuffer } }

const writeAt = promisify(write)

/** A file and its second handle, which is opened for direct writes. */
interface Target {
  readonly file: FileHandle
  readonly direct: FileHandle
}

/** One for a disk. It serves one write at a time, and keeps only the file open that it wrote to last. */
export class DirectWriter {
  readonly #flags: number
  #stage: Uint8Array | undefined
  #target: Target | undefined
  #isBusy = false
  #isPossible = process.platform === 'linux'

  /** `flags`: what the files were opened with to make their writes durable. */
  constructor(flags: number) {
    this.#flags = flags | constants.O_WRONLY | constants.O_DIRECT
  }

  /** Would it write these chunks now? They must begin and end with a block. */
  takes(chunks: readonly Uint8Array[], position: number): boolean {
    if (!this.#isPossible || this.#isBusy || position % BLOCK_BYTES !== 0) return false
    return chunks.reduce((bytes, chunk) => bytes + chunk.byteLength, 0) % BLOCK_BYTES === 0
  }

  /**
   * Writes the first bytes of chunks that it `takes`, and resolves with how many that were: 0 where the system has no direct
   * writes, and then it takes nothing any more. Rejects with what the disk says of the write.
   */
  async write(file: FileHandle, chunks: readonly Uint8Array[], position: number): Promise<number> {
    this.#isBusy = true
    try {
      if (this.#target?.file !== file) await this.#turnTo(file)
      if (this.#target === undefined || this.#stage === undefined) return this.#giveUp()
      const bytes = copyInto(this.#stage, chunks)
      return (await writeAt(this.#target.direct.fd, this.#stage, 0, bytes, position)).bytesWritten
    } catch (error) {
      // Said before anything is written: the blocks of this disk are larger.
      if (hasCode(error, 'EINVAL')) return this.#giveUp()
      throw error
    } finally {
      this.#isBusy = false
    }
  }

  /** The file is about to be closed. No write to it is under way. */
  async leave(file: FileHandle): Promise<void> {
    const target = this.#target
    if (target?.file !== file) return
    this.#target = undefined
    await target.direct.close()
  }

  async #turnTo(file: FileHandle): Promise<void> {
    if (this.#target !== undefined) await this.leave(this.#target.file)
    try {
      // The memory must begin with a block too. Node promises that of no buffer; that of WebAssembly begins with a page.
      this.#stage ??= new Uint8Array(
        new WebAssembly.Memory({ initial: STAGE_BYTES / WASM_PAGE_BYTES }).buffer,
      )
      // By its descriptor: its name may be another file's by now.
      this.#target = { file, direct: await open(`/proc/self/fd/${file.fd}`, this.#flags) }
    } catch {
      // Too little address space, no /proc, or a file system without direct writes: there is no target.
    }
  }

  #giveUp(): 0 {
    this.#isPossible = false
    return 0
  }
}

/** Copies as much as fits. Returns how much that is. */
function copyInto(stage: Uint8Array, chunks: readonly Uint8Array[]): number {
  let end = 0
  for (const chunk of chunks) {
    const part = chunk.subarray(0, stage.byteLength - end)
    stage.set(part, end)
    end += part.byteLength
  }
  return end
}
