/** Finds a text in the bodies, tags, keys and properties of messages, within the limits of one response. */
import { bufferOf } from '../base/bytes.ts'
import { SEARCH_BYTES_MAX, SEARCH_MS_MAX } from '../base/limits.ts'
import { DecompressionBudget, gunzipBody, plainMessage } from '../broker/api/messages.ts'
import type { FoundMessage, MessageSearch } from '../broker/api/queries.ts'
import { storedMessage } from './message-details.ts'

/** `apache.rocketmq.v2.Encoding.GZIP`. */
const GZIP = 2

/** A compressed body is searched in its plain form, or as it is if it is corrupt or expands beyond the limit. */
export class TextSearch implements MessageSearch {
  /** The messages examined so far. */
  count = 0
  readonly #text: string
  readonly #utf8: Buffer
  readonly #decompression = new DecompressionBudget()
  readonly #endMs = performance.now() + SEARCH_MS_MAX
  #bytes = 0

  constructor(text: string) {
    this.#text = text
    this.#utf8 = Buffer.from(text)
  }

  get isSpent(): boolean {
    if (this.count === 0) return false
    return this.#bytes >= SEARCH_BYTES_MAX || this.#decompression.isSpent || performance.now() >= this.#endMs
  }

  async matches(found: FoundMessage): Promise<boolean> {
    this.count++
    this.#bytes += found.stored.byteLength
    const stored = await plainMessage(found.stored, this.#decompression)
    const message = storedMessage({ ...found, stored }, true)
    const body = message.body ?? new Uint8Array(0)
    const texts = [message.tag, ...(message.keys ?? []), ...Object.entries(message.properties ?? {}).flat()]
    if (texts.some((text) => text?.includes(this.#text) === true)) return true
    const plain = (message.bodyEncoding === GZIP ? gunzipBody(body, this.#decompression) : undefined) ?? body
    return bufferOf(plain).includes(this.#utf8)
  }
}
