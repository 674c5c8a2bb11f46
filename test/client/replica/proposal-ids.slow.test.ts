import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { connect, start, turns } from './support.ts'

const versionOf = (bytes: Uint8Array): number => Number(/^\{"replica":(\d+)/.exec(bytes.toString())?.[1])

test('a proposal with an unknown outcome can be repeated at any replica, and returns the first result', async () => {
  const { replica, link, timers, fake } = await start()
  link.isStalled = true
  const first = replica.propose('a', { id: 'x' }).catch((error) => error)
  await turns(3)
  timers.advance(15_000)
  expect(await first).toMatchObject({ outcome: 'unknown' })
  link.isStalled = false
  const other = await start({}, fake)
  await other.replica.propose('b')
  expect([await replica.propose('a', { id: 'x' }), await other.replica.propose('a', { id: 'x' })]).toEqual([
    1, 1,
  ])
  await replica.close()
  fake.Trim({ firstIndex: fake.snapshots[0].index + 1 })
  const restarted = await start({}, fake)
  expect(await restarted.replica.propose('a', { id: 'x' })).toBe(1)
  expect(await restarted.replica.read()).toEqual(['a', 'b'])
})

test('an id counts once within an entry', async () => {
  const { replica, fake } = await start()
  const ids = ['x', undefined, 'x', 'y']
  expect(await Promise.all(ids.map((id, n) => replica.propose(n, { id })))).toEqual([1, 2, 1, 3])
  expect(fake.entries).toHaveLength(1)
})

test.each([[undefined], [null], [{ list: [1, 'a'], absent: undefined }]])(
  'a repeat returns %j, also from a snapshot',
  async (result) => {
    const { replica, fake } = await start({ apply: () => result })
    await replica.propose(0, { id: 'x' })
    await replica.close()
    expect(await (await start({}, fake)).replica.propose(0, { id: 'x' })).toEqual(result)
  },
)

test.each([
  ['a Date', { at: new Date(1) }],
  ['a Buffer', Buffer.from('a')],
  ['a bigint', 1n],
  ['NaN', Number.NaN],
  ['too large', 'x'.repeat(2 ** 16)],
])('a repeat is refused and not applied if the first result was %s', async (_, result) => {
  const { replica } = await start({ apply: (list: unknown[]) => (list.push(0), result) })
  expect(await replica.propose(0, { id: 'x' })).toEqual(result)
  await expect(replica.propose(0, { id: 'x' })).rejects.toMatchObject({ code: 'CONDITION_FAILED' })
  expect(await replica.read()).toEqual([0])
})

test('replicas remember exactly the last 100,000 ids, with or without a snapshot', async () => {
  const counter = { initial: () => ({ n: 0 }), apply: (state: { n: number }) => ++state.n }
  const { replica, fake } = await start(counter)
  await Promise.all(Array.from({ length: 100_001 }, (_, n) => replica.propose(0, { id: `${n}` })))
  const other = await start(counter, fake)
  expect(await other.replica.propose(0, { id: '1' })).toBe(2)
  expect(await other.replica.propose(0, { id: '0' })).toBe(100_002)
  expect(await replica.read()).toEqual({ n: 100_002 })
}, 60_000)

test('beyond 16 MiB the oldest results are dropped, but not their ids', async () => {
  const { replica } = await start({ apply: () => 'x'.repeat(2 ** 16 - 2) })
  await Promise.all(Array.from({ length: 257 }, (_, n) => replica.propose(0, { id: `${n}` })))
  await expect(replica.propose(0, { id: '0' })).rejects.toMatchObject({ code: 'CONDITION_FAILED' })
  expect(await replica.propose(0, { id: '1' })).toHaveLength(2 ** 16 - 2)
})

test('only ids need format 2, at which a client of format 1 stops', async () => {
  const { replica, fake } = await start()
  await replica.propose('a')
  await turns(3)
  await replica.propose('b', { id: 'x' })
  fake.retention = { ...fake.retention, entriesMax: 1 }
  await replica.propose('c')
  expect(fake.entries.map(({ body }) => versionOf(body))).toEqual([1, 2, 1])
  expect(fake.snapshots.slice(0, 2).map(({ data }) => versionOf(data))).toEqual([1, 2])
})

test('an id has 1 to 128 characters, and fits beside the largest command', async () => {
  const { replica, fake } = await start()
  for (const id of ['', 'x'.repeat(129), 1])
    await expect(replica.propose(0, { id })).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  await replica.propose('x'.repeat(4_095 * 1_024 - 2), { id: '\0'.repeat(128) })
  expect(fake.entries[0].body.length).toBeLessThanOrEqual(4 * 2 ** 20)
})

test('a replica reads the entries and the snapshot of format 2', async () => {
  const fixture = (name: string) =>
    readFileSync(new URL(`../../formats/replica-2/${name}`, import.meta.url), 'utf8')
  const { ledger, fake } = connect()
  for (const line of fixture('entries.jsonl').trim().split('\n')) await ledger.append([line])
  expect(await (await start({}, fake)).replica.read()).toEqual(['a', 'b', 'c', 'd', 'e'])
  await ledger.saveSnapshot(fake.entries[0], fixture('snapshot'))
  await ledger.trim(2)
  const { replica } = await start({}, fake)
  expect(await replica.read()).toEqual(['a', 'b', 'c', 'd', 'e'])
  expect([await replica.propose('a', { id: 'x' }), await replica.propose('c', { id: 'y' })]).toEqual([
    1,
    undefined,
  ])
  await expect(replica.propose('d', { id: 'z' })).rejects.toMatchObject({ code: 'CONDITION_FAILED' })
})
