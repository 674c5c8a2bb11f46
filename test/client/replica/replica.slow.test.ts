import { readFileSync } from 'node:fs'
import * as fc from 'fast-check'
import { afterEach, expect, test } from 'vitest'
import { settle } from '../../support/simulated/manual-clock.ts'
import { dropped } from '../fake-group.ts'
import { FakeLedger } from '../fake-ledger.ts'

/** The state lists the commands. `save` streams it over several turns, so a change meanwhile would show. */
const LIST = {
  initial: (): unknown[] => [],
  apply: (list: unknown[], command: unknown) => list.push(command),
  async *save(list: unknown[]) {
    await turns(3)
    yield Buffer.from(JSON.stringify(list))
  },
  load: (bytes: Uint8Array): unknown[] => JSON.parse(bytes.toString()),
}

const open: { close(): void }[] = []
afterEach(closeAll)

function closeAll(): void {
  for (const connection of open.splice(0)) connection.close()
}

async function start(fake: FakeLedger, options: object = {}) {
  const client = fake.client()
  open.push(client.connection)
  return { ...client, replica: await client.ledger.replicate({ ...LIST, ...options }) }
}

async function turns(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++) await settle()
}

test('each proposal is applied once and each read is current, through late copies, stalls, snapshots and trims', async () => {
  const action = fc.constantFrom('propose', 'propose', 'propose', 'read', 'stall', 'break', 'copy', 'restart')
  const steps = fc.array(fc.tuple(action, fc.nat(2), fc.nat(4)), { minLength: 40, maxLength: 80 })
  const fault = fc.constantFrom('none', 'none', 'slow', 'lost request', 'lost answer')
  const faults = fc.iterator(fault, { minLength: Number.POSITIVE_INFINITY })
  const property = fc.property(steps, faults, async (steps, faults) => {
    closeAll()
    const fake = new FakeLedger()
    const appends: (() => unknown)[] = []
    const join = async () => {
      const node = await start(fake, { snapshotEvery: 2 })
      node.link.carry = async ({ name }, run) => {
        const fault = faults.next().value
        if (name === 'Append') appends.push(run)
        const answer = fault === 'lost request' ? undefined : run()
        if (fault.startsWith('lost')) throw dropped()
        await turns(fault === 'slow' ? 8 : 0)
        return answer
      }
      return node
    }
    const nodes = [await join(), await join(), await join()]
    const checks: Promise<(final: unknown[]) => void>[] = []
    let acknowledged = 0
    for (const [id, [action, at, pause]] of steps.entries()) {
      const { replica, link } = nodes[at]
      const before = acknowledged
      if (action === 'propose') {
        checks.push(
          replica.propose(id).then(
            (length) => {
              acknowledged = Math.max(acknowledged, length)
              return (final) => expect(final[length - 1]).toBe(id)
            },
            ({ outcome }) =>
              (final) =>
                expect(outcome === 'unknown' || !final.includes(id)).toBe(true),
          ),
        )
      } else if (action === 'read') {
        checks.push(
          replica.read().then(
            ([...seen]) =>
              (final) =>
                expect(seen).toEqual(final.slice(0, Math.max(before, seen.length))),
            ({ code }) =>
              () =>
                expect(code).toBe('CLOSED'),
          ),
        )
      } else if (action === 'stall') link.isStalled = !link.isStalled
      else if (action === 'break') fake.breakStreams()
      else if (action === 'copy') appends.at(-1 - pause)?.()
      else nodes[at] = await replica.close().then(join)
      await turns(pause)
    }
    for (const { link } of nodes) link.isStalled = false
    const settled = await Promise.all(checks)
    for (const append of appends) append()
    const final = await (await join()).replica.read()
    expect(new Set(final).size).toBe(final.length)
    for (const check of settled) check(final)
    for (const { replica, reports } of nodes) expect([await replica.read(), reports]).toEqual([final, []])
  })
  await fc.assert(property, { numRuns: 25 })
})

test('after a restore, a replica stops exactly if it has applied a lost entry', async () => {
  const property = fc.property(
    fc.nat(4),
    fc.nat(2),
    fc.nat(8),
    fc.boolean(),
    fc.boolean(),
    async (kept, lost, added, trims, readsFirst) => {
      closeAll()
      const fake = new FakeLedger()
      const old = await start(fake)
      for (let n = 0; n < kept + lost; n++) await old.replica.propose(`old ${n}`)
      old.link.isStalled = true
      fake.fork(kept)
      const fresh = await start(fake, { snapshotEvery: 1 })
      for (let n = 0; n < added; n++) await fresh.replica.propose(`new ${n}`)
      const expected = await fresh.replica.read()
      await fresh.replica.close()
      if (trims) fake.Trim({ firstIndex: (fake.snapshots.at(-1)?.index ?? 0) + 1 })
      old.link.isStalled = readsFirst
      await turns(5)
      const reading = old.replica.read().catch(({ code, index }) => ({ code, index }))
      await turns(1)
      old.link.isStalled = false
      expect(await reading).toEqual(lost === 0 ? expected : { code: 'LEDGER_FORKED', index: kept + lost })
    },
  )
  await fc.assert(property, { numRuns: 100 })
})

test('one replica uploads each snapshot, and only after the entries outweigh the one before', async () => {
  const fake = new FakeLedger()
  const options = { snapshotEvery: 1, save: (list: unknown[]) => JSON.stringify(list).padEnd(2_000) }
  const nodes = [await start(fake, options), await start(fake, options), await start(fake, options)]
  for (let n = 0; n < 40; n++) {
    await Promise.all(nodes.map(({ replica }) => replica.propose(n)))
    await turns(1)
  }
  await Promise.all(nodes.map(({ replica }) => replica.close()))
  const { snapshots, entries } = fake
  expect(snapshots.length).toBeGreaterThan(2)
  expect(nodes.flatMap(({ calls }) => calls).filter(({ name }) => name === 'SaveSnapshot')).toHaveLength(
    snapshots.length,
  )
  for (const [at, { index }] of snapshots.slice(1).entries()) {
    const replaced = entries.slice(snapshots[at].index, index).map(({ body }) => body)
    expect(Buffer.concat(replaced).length).toBeGreaterThanOrEqual(snapshots[at].bytes)
  }
  expect(fake.firstIndex).toBe(snapshots.at(-2).index)
})

test('a replica frees a ledger that is already full', async () => {
  const fake = new FakeLedger()
  const { replica } = await start(fake)
  for (let n = 1; n <= 20; n++) {
    if (n === 5) fake.retention = { ...fake.retention, entriesMax: 4 }
    expect(await replica.propose(n)).toBe(n)
  }
  expect(await (await start(fake)).replica.read()).toHaveLength(20)
})

test('the state survives an age limit that is set after the last proposal', async () => {
  const fake = new FakeLedger()
  const { replica } = await start(fake)
  for (const command of ['a', 'b']) await replica.propose(command)
  await replica.close()
  // Only a snapshot stops the deletion of expired entries.
  fake.Trim({ firstIndex: (fake.snapshots.at(-1)?.index ?? fake.entries.length) + 1 })
  expect(await (await start(fake)).replica.read()).toEqual(['a', 'b'])
})

test('a replica refuses the initial state of another replica', async () => {
  const fake = new FakeLedger()
  const state: unknown[] = []
  const { replica } = await start(fake, { initial: state })
  await replica.propose('lost')
  await replica.close()
  fake.fork(0)
  for (const initial of [state, () => state])
    await expect(start(fake, { initial }).then((next) => next.replica.read())).rejects.toThrow(
      'another replica has used this object',
    )
})

test('short-lived replicas take snapshots too', async () => {
  const fake = new FakeLedger()
  for (let n = 0; n < 5; n++) {
    const { replica, connection } = await start(fake, { snapshotEvery: 3 })
    await replica.propose(n)
    await replica.close()
    await connection.close()
  }
  expect(fake.snapshots).toMatchObject([{ index: 1 }, { index: 5 }])
})

test('the commands of a turn share an entry, unless their tokens differ or they are cancelled', async () => {
  const { replica, calls } = await start(new FakeLedger())
  const abort = new AbortController()
  const results = [
    replica.propose('a'),
    replica.propose('x', { signal: abort.signal }).catch(({ outcome }) => outcome),
    replica.propose('b'),
    replica.propose('c', { token: 7 }),
  ]
  abort.abort()
  expect(await Promise.all(results)).toEqual([1, 'none', 2, 3])
  expect(calls.filter(({ name }) => name === 'Append').map(({ request }) => request.token)).toEqual([
    undefined,
    7,
  ])
})

test.each([
  ['throws', () => JSON.parse('{'), SyntaxError],
  ['is asynchronous', () => Promise.resolve(), TypeError],
])('a replica whose apply %s stops with the index and the cause', async (_, apply, type) => {
  const { replica } = await start(new FakeLedger(), { apply })
  const failure = { code: 'HANDLER_FAILED', index: 1, cause: expect.any(type) }
  await expect(replica.propose(1)).rejects.toMatchObject({ ...failure, outcome: 'unknown' })
  await expect(replica.stopped).rejects.toMatchObject(failure)
  await expect(replica.read()).rejects.toMatchObject(failure)
})

test('a load that returns no state is a fault of the handler, not of the snapshot', async () => {
  const fake = new FakeLedger()
  const { replica } = await start(fake)
  await replica.propose(1)
  await replica.close()
  await expect(start(fake, { load: () => {} })).rejects.toMatchObject({ code: 'HANDLER_FAILED', index: 1 })
})

test('a failed save is reported and trims nothing, and another replica takes the snapshot later', async () => {
  const fake = new FakeLedger()
  const { replica, reports } = await start(fake, { snapshotEvery: 1, save: () => JSON.parse('{') })
  for (let n = 1; n <= 3; n++) expect(await replica.propose(n)).toBe(n)
  expect([reports[0]?.code, fake.firstIndex]).toEqual(['HANDLER_FAILED', 1])
  fake.timeMs += 60_000
  const other = await start(fake, { snapshotEvery: 1 })
  for (const n of [4, 5]) await other.replica.propose(n)
  await other.replica.close()
  expect(fake.snapshots).toMatchObject([{ index: 5 }])
})

test('a replica refuses a recreated ledger, a foreign entry and a gap', async () => {
  const fake = new FakeLedger()
  const { replica, ledger } = await start(fake)
  fake.createdAtMs++
  await expect(replica.read()).rejects.toMatchObject({ code: 'LEDGER_NOT_FOUND', index: 0 })
  await ledger.append(['hello'])
  await expect(start(fake)).rejects.toMatchObject({ code: 'BAD_REQUEST', index: 1 })
  await ledger.trim(2)
  await expect(start(fake)).rejects.toMatchObject({ code: 'INDEX_OUT_OF_RANGE' })
})

test('a replica refuses a state that apply cannot change, and a command that it cannot store', async () => {
  const fake = new FakeLedger()
  await expect(start(fake, { initial: 0 })).rejects.toThrow('in place')
  const { replica } = await start(fake)
  for (const command of [
    undefined,
    1n,
    new Map([[1, 2]]),
    { tags: new Set('a') },
    [NaN],
    'x'.repeat(4 * 2 ** 20),
  ])
    await expect(replica.propose(command)).rejects.toMatchObject({ code: 'BAD_REQUEST', outcome: 'none' })
})

test('the calls of a stalled replica time out', async () => {
  const { replica, link, timers } = await start(new FakeLedger())
  link.isStalled = true
  const proposing = replica.propose(1).catch((error) => error)
  await turns(2)
  const reading = replica.read().catch((error) => error)
  await turns(2)
  timers.advance(15_000)
  expect([await proposing, await reading]).toMatchObject([{ outcome: 'unknown' }, { code: 'UNAVAILABLE' }])
})

test('a replica reads the entries and the snapshot of format 1', async () => {
  const fixture = (name: string) =>
    readFileSync(new URL(`../../formats/replica-1/${name}`, import.meta.url), 'utf8')
  const fake = new FakeLedger()
  const { ledger } = fake.client()
  for (const line of fixture('entries.jsonl').trim().split('\n')) await ledger.append([line])
  expect(await (await start(fake)).replica.read()).toEqual(['a', 'b', { c: 1 }])
  await ledger.saveSnapshot(fake.entries[0], fixture('snapshot'))
  await ledger.trim(2)
  expect(await (await start(fake)).replica.read()).toEqual(['a', 'b', { c: 1 }])
})

test('replicas skip a stray entry, and stop at an entry of a newer client', async () => {
  const fake = new FakeLedger()
  const { replica, ledger } = await start(fake)
  await replica.propose(1)
  for (const stray of ['hello', '{"replica":"of a painting"}']) await ledger.append([stray])
  await replica.propose(2)
  expect(await (await start(fake)).replica.read()).toEqual([1, 2])
  await ledger.append(['{"replica":3,"session":"s","sequence":1,"applied":0,"snapshot":false,"commands":[]}'])
  await expect(replica.stopped).rejects.toMatchObject({ code: 'BAD_REQUEST', index: 5 })
})
