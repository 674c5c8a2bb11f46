/** That such writes pass the page cache and last through a power cut shows `test/suites/integration/storage/power-cut.test.ts`. */
import { randomBytes } from 'node:crypto'
import { mkdtemp, open, readdir, readFile, readlink, rm } from 'node:fs/promises'
import { devNull, tmpdir } from 'node:os'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { BLOCK_BYTES } from '../../src/base/limits.ts'
import { DirectWriter } from '../../src/store/direct-writer.ts'
import { NodeDisk } from '../../src/store/node-disk.ts'
import { readFully } from '../../src/store/read-fully.ts'

const DURABLE = { create: true, isDurable: true }
const BLOCK = [new Uint8Array(BLOCK_BYTES)]
let root = ''

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'direct-writer-'))
})

afterEach(async () => {
  await rm(root, { recursive: true, force: true })
})

test('readers see each write at once, as whole blocks and other bytes are written over each other', async () => {
  const amount = fc.oneof(
    { arbitrary: fc.nat(4).map((blocks) => blocks * BLOCK_BYTES), weight: 3 },
    fc.nat(4 * BLOCK_BYTES),
  )
  const file = await new NodeDisk(root).open('log', DURABLE)
  const model = Buffer.alloc(8 * BLOCK_BYTES)
  await file.write([model], 0)
  await fc.assert(
    fc.property(amount, amount, fc.nat(BLOCK_BYTES), async (position, size, cut) => {
      const bytes = randomBytes(size)
      await file.write([bytes.subarray(0, cut), bytes.subarray(cut)], position)
      model.set(bytes, position)
      expect(model.equals(await readFully(file, new Uint8Array(9 * BLOCK_BYTES), 0))).toBe(true)
    }),
  )
  await file.close()
})

test('files that are written at the same time and in turns get their own bytes, also more than one call takes', async () => {
  const disk = new NodeDisk(root)
  const size = 5 * 1024 * 1024
  const logs = await Promise.all(
    ['a', 'b'].map(async (name) => ({
      name,
      file: await disk.open(name, DURABLE),
      bytes: randomBytes(2 * size),
    })),
  )
  await Promise.all(logs.map(({ file, bytes }) => file.write([bytes.subarray(0, size)], 0)))
  for (const { file, bytes } of logs) await file.write([bytes.subarray(size)], size)
  for (const { name, file, bytes } of logs) {
    await file.close()
    expect(bytes.equals(await readFile(join(root, name)))).toBe(true)
  }
})

test('nothing stays open of files that are closed: the room of a removed one would never be free', async () => {
  const disk = new NodeDisk(root)
  const files = [await disk.open('a', DURABLE), await disk.open('b', DURABLE)]
  for (const file of files) await file.write(BLOCK, 0)
  for (const file of files) await file.close()
  const descriptors = await readdir('/proc/self/fd').catch(() => [])
  const paths = await Promise.all(descriptors.map((one) => readlink(`/proc/self/fd/${one}`).catch(() => '')))
  expect(paths.filter((path) => path.startsWith(root))).toEqual([])
})

test('where there are no direct writes it writes nothing, and leaves all further writes to its caller', async () => {
  const writer = new DirectWriter(0)
  const file = await open(devNull, 'w')
  expect(await writer.write(file, BLOCK, 0)).toBe(0)
  expect(writer.takes(BLOCK, 0)).toBe(false)
  await file.close()
})
