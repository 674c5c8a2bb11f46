/**
 * Passes the user properties of a batch to its messages. A client encodes the messages before it calls its send hooks,
 * so a tracing agent can put its context only on the batch. Pure.
 */
import { utf8Text } from '../../../base/bytes.ts'
import { isReservedKey } from '../../../broker/api/messages.ts'
import { type BatchItem, countBatch } from './batch.ts'
import { VALUE_END } from './format.ts'
import { IllegalMessage } from './illegal-message.ts'
import { PropertyScan } from './property-scan.ts'

/** The user properties of a batch times its messages. Without a limit, a small request could store gigabytes. */
export const INHERITED_BYTES_MAX = 4 * 1024 * 1024

const SEPARATOR = Uint8Array.of(VALUE_END)

export class BatchProperties {
  /** The most bytes that the messages gain together. */
  readonly inheritedBytes: number
  /** By name, each property in wire form with its separator. */
  readonly #pairs = new Map<string, Uint8Array>()

  /** Throws `IllegalMessage`. */
  constructor(properties: Uint8Array, batch: Uint8Array) {
    let bytes = 0
    for (const { start, nameEnd, end } of new PropertyScan(properties).all) {
      if (isReservedKey(properties, start, nameEnd)) continue
      const pair = Buffer.concat([properties.subarray(start, end), SEPARATOR])
      this.#pairs.set(utf8Text(properties.subarray(start, nameEnd)), pair)
      bytes += pair.length
    }
    this.inheritedBytes = bytes === 0 ? 0 : bytes * countBatch(batch)
    if (this.inheritedBytes > INHERITED_BYTES_MAX) {
      throw new IllegalMessage(
        `the properties of the batch, repeated in each message, have ${this.inheritedBytes} bytes, at most ${INHERITED_BYTES_MAX} are allowed: send smaller batches`,
      )
    }
  }

  /** A message keeps its own value of a property. */
  addTo(items: readonly BatchItem[]): readonly BatchItem[] {
    if (this.#pairs.size === 0) return items
    return items.map(({ flag, body, properties }) => {
      const missing = new Map(this.#pairs)
      for (const { start, nameEnd } of new PropertyScan(properties).all)
        missing.delete(utf8Text(properties.subarray(start, nameEnd)))
      return { flag, body, properties: Buffer.concat([...missing.values(), properties]) }
    })
  }
}
