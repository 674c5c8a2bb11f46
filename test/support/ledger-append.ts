/** The command that appends texts to a ledger, as the service makes it from the bytes of a request. */
import { hash } from 'node:crypto'
import { utf8 } from '../../src/base/bytes.ts'
import { crc32 } from '../../src/base/crc32.ts'
import type { EncodedCommand } from '../../src/broker/machine/codec/command-encode.ts'
import { encodeAppend, encodeAppendBody, KEY_HASH_BYTES } from '../../src/broker/machine/ledger/index.ts'

export interface AppendOptions {
  readonly key?: string
  readonly expectedLast?: number
  readonly token?: number
}

/** The command that appends texts, whose bytes stand in one chunk with something around each. */
export function appendOf(
  ledgerId: number,
  texts: readonly string[],
  options: AppendOptions = {},
): EncodedCommand {
  const places: number[] = []
  const chunks: Uint8Array[] = []
  let at = 0
  for (const text of texts) {
    const bytes = utf8(text)
    places.push(at + 1, bytes.byteLength)
    chunks.push(Uint8Array.of(0x12), bytes)
    at += 1 + bytes.byteLength
  }
  const { key, expectedLast, token = 0 } = options
  const terms = {
    token,
    expectedLast: expectedLast ?? null,
    key: key === undefined ? null : { hash: keyHash(key), crc: crc32(utf8(texts.join(''))) },
  }
  return encodeAppend(ledgerId, encodeAppendBody(terms, places, [Buffer.concat(chunks)], at))
}

function keyHash(key: string): Uint8Array {
  return hash('sha256', key, 'buffer').subarray(0, KEY_HASH_BYTES)
}
