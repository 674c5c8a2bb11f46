import { hash } from 'node:crypto'
import { expect, test } from 'vitest'
import type { StoredHeader } from '../../../../src/broker/api/messages.ts'
import { DIGEST_TEXT_BYTES, putBodyDigest } from '../../../../src/frontends/grpc/receive/body-digest.ts'

const KEY = { storedAtMs: 11, identityA: 12, bodyCrc: 13, bodyLength: 3 }
const md5 = (body: string): string => hash('md5', body).toUpperCase()

function digestOf(body: string, key: typeof KEY): string {
  const into = Buffer.alloc(DIGEST_TEXT_BYTES)
  putBodyDigest(into, 0, Buffer.from(body), { headerBytes: 0, bodyStart: 0, ...key } as StoredHeader, 640)
  return into.toString()
}

test.each(Object.keys(KEY))('the digest at a position is reused until %s changes', (name) => {
  for (const [body, key] of [
    ['one', KEY],
    ['two', { ...KEY, [name]: KEY[name] + 1 }],
  ] as const) {
    expect(digestOf(body, key)).toBe(md5(body))
    expect(digestOf('not read', key)).toBe(md5(body))
  }
})
