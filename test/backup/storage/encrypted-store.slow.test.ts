/** What the encryption of backup files preserves and detects. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { afterAll, expect, test } from 'vitest'
import { putFile } from '../../../src/backup/storage/backup-store.ts'
import { storeAt } from '../../../src/backup/storage/directory-store.ts'
import { encryptedStore } from '../../../src/backup/storage/encrypted-store.ts'

const CHUNK = 65_536
const path = mkdtempSync(join(tmpdir(), 'dledger-encrypted-'))
const store = encryptedStore(storeAt(path), Buffer.alloc(32, 1))

afterAll(() => rmSync(path, { recursive: true }))

async function sealed(name: string, size: number): Promise<Buffer> {
  await putFile(store, name, [Buffer.alloc(size, 'secret')])
  return readFileSync(join(path, name))
}

test.each([0, 1, CHUNK - 1, CHUNK, CHUNK + 1, 17 * CHUNK])(
  'a file of %i bytes keeps its size and contents',
  async (size) => {
    const [first, second] = [await sealed('a', size), await sealed('a', size)]
    expect(first.includes('secret')).toBe(false)
    expect(first.subarray(60).equals(second.subarray(60))).toBe(false)
    expect((await store.sizes(() => true)).get('a')).toBe(size)
    expect((await buffer(store.read('a'))).equals(Buffer.alloc(size, 'secret'))).toBe(true)
  },
)

test('a truncated, extended, reordered, changed or renamed file is refused', async () => {
  const bytes = await sealed('a', 2 * CHUNK + 5)
  const [first, second, third] = [60, 60 + CHUNK + 16, 60 + 2 * (CHUNK + 16)]
  for (const damaged of [
    ...[0, 30, first, second, third, third + 16, -1].map((end) => bytes.subarray(0, end)),
    ...[0, 7, 20, 45, 58, first, third].map((at) =>
      Buffer.from(bytes).fill(bytes.readUInt8(at) ^ 1, at, at + 1),
    ),
    Buffer.concat([bytes, Buffer.of(0)]),
    Buffer.concat(
      [[0, first], [second, third], [first, second], [third]].map((range) => bytes.subarray(...range)),
    ),
    await sealed('b', 5),
  ]) {
    writeFileSync(join(path, 'a'), damaged)
    await expect(buffer(store.read('a'))).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
  }
})
