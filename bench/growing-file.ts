/**
 * Writes as a log must: always to new places, in segments, of which the newest stay. Writing the same places again and
 * again would be far cheaper, since the system has their memory and their room on the disk already.
 */
import type { DiskFile } from '../src/base/ports.ts'
import { NodeDisk } from '../src/store/node-disk.ts'

const SEGMENT_BYTES = 256 * 1024 * 1024
/** About what a ledger keeps when its maker does not say. */
const SEGMENTS_KEPT = 4

export class GrowingFile {
  readonly #disk: NodeDisk
  readonly #name: string
  /** The newest last. */
  readonly #segments: DiskFile[] = []
  #count = 0
  #position = SEGMENT_BYTES

  constructor(folder: string, name: string) {
    this.#disk = new NodeDisk(folder)
    this.#name = name
  }

  /** Resolves when the chunks are on the disk. One call at a time. */
  async append(chunks: readonly Uint8Array[]): Promise<void> {
    if (this.#position >= SEGMENT_BYTES) await this.#roll()
    await this.#segments.at(-1)?.write(chunks, this.#position)
    for (const chunk of chunks) this.#position += chunk.byteLength
  }

  async close(): Promise<void> {
    for (const segment of this.#segments.splice(0)) await segment.close()
  }

  async #roll(): Promise<void> {
    const next = this.#disk.open(`${this.#name}-${this.#count++}`, { create: true, isDurable: true })
    this.#segments.push(await next)
    this.#position = 0
    if (this.#segments.length <= SEGMENTS_KEPT) return
    await this.#disk.remove(`${this.#name}-${this.#count - 1 - SEGMENTS_KEPT}`)
    void this.#segments.shift()?.discard()
  }
}
