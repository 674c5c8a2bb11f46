/** Snapshots and updates of ledgers, through the service of a simulated member. */
import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { Prng } from '../../../src/base/prng.ts'
import { MESSAGE_TYPE_DELAY } from '../../../src/broker/machine/index.ts'
import { delayed, LONG_TICKS, SimBroker, type SimBrokerOptions } from '../../support/simulated/sim-broker.ts'
import { SimCluster } from '../../support/simulated/sim-resend.ts'

const ledger = 'l'
const SEGMENT_BYTES = 1 << 17
const SMALL = {
  segmentBytes: SEGMENT_BYTES,
  retention: { hours: 1_000, bytes: 4 * SEGMENT_BYTES, awayBytes: 0 },
}

async function start(options: SimBrokerOptions = {}, retention = {}) {
  const sim = await SimBroker.start({ ...LONG_TICKS, ...options })
  while (!sim.broker.log.leading) await sim.run(250, 250)
  const cluster = new SimCluster({ a: sim })
  const call = (name: string, request = {}) =>
    cluster.call('Ledger', name, { ledger, name: ledger, ...request })
  await call('CreateLedger', { retention })
  const append = async (count = 1, size = 10) => {
    const entries = Array.from({ length: count }, () => Buffer.alloc(size))
    const { lastIndex, appendedAtMs } = await call('Append', { entries })
    return { index: lastIndex, appendedAtMs }
  }
  const save = async (position, content: Buffer, size = 10_000) => {
    for (let offset = 0; offset <= content.length; offset += size) {
      const data = content.subarray(offset, offset + size)
      const last = data.length < size && { checksum: crc32(content) }
      await call('SaveSnapshot', { uploadId: `u${position.index}`, ...position, offset, data, ...last })
    }
  }
  const load = async (): Promise<string> => {
    let { snapshot, data } = await call('LoadSnapshot')
    while (data.length < snapshot.bytes)
      data = Buffer.concat([
        data,
        (await call('LoadSnapshot', { index: snapshot.index, offset: data.length })).data,
      ])
    return Buffer.from(data).toString()
  }
  return { sim, call, append, save, load }
}

const contentOf = (bytes: number): Buffer =>
  Buffer.from(
    Array.from({ length: bytes }, (_, n) => n)
      .join()
      .slice(0, bytes),
  )
const codeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'ok',
    (error) => error.metadata?.['dledger-code'] ?? error.code,
  )

test('a snapshot of many small chunks loads whole, and from any offset', async () => {
  const { call, append, save, load } = await start()
  expect((await call('LoadSnapshot')).snapshot).toBeNull()
  const [position, content] = [await append(), contentOf(900)]
  await save(position, content, 3)
  expect(await load()).toBe(content.toString())
  for (const offset of [770, 900])
    expect([...(await call('LoadSnapshot', { index: 1, offset })).data]).toEqual([
      ...content.subarray(offset),
    ])
  expect(await codeOf(call('LoadSnapshot', { index: 1, offset: 901 }))).toBe('BAD_REQUEST')
  expect(await codeOf(call('LoadSnapshot', { index: 2 }))).toBe('SNAPSHOT_NOT_FOUND')
  const snapshot = { ...position, bytes: 900, checksum: crc32(content) }
  expect((await call('ListLedgers')).ledgers).toMatchObject([{ name: ledger, bytes: 10, snapshot }])
})

test('a bad chunk is refused with its cause, and stores nothing', async () => {
  const { sim, call, append } = await start()
  const good = { ...(await append(5)), uploadId: 'u', data: Buffer.from('a'), checksum: crc32('a') }
  await call('Trim', { firstIndex: 3 })
  const { retainedBytes } = sim.ledgers
  for (const [change, code] of [
    [{ uploadId: '' }, 'BAD_REQUEST'],
    [{ index: 0 }, 'BAD_REQUEST'],
    [{ checksum: 1 }, 'BAD_REQUEST'],
    [{ data: Buffer.alloc(2 ** 20 + 1) }, 'BAD_REQUEST'],
    [{ offset: 1 }, 'SNAPSHOT_NOT_FOUND'],
    [{ index: 1 }, 'INDEX_OUT_OF_RANGE'],
    [{ index: 6 }, 'LEDGER_FORKED'],
    [{ appendedAtMs: good.appendedAtMs + 1 }, 'LEDGER_FORKED'],
    [{ token: 1 }, 'WRITER_FENCED'],
    [{ ledger: '' }, 'LEDGER_NOT_FOUND'],
  ] as const)
    expect(await codeOf(call('SaveSnapshot', { ...good, ...change })), Object.keys(change)[0]).toBe(code)
  expect(sim.ledgers.retainedBytes).toBe(retainedBytes)
  for (let attempt = 0; attempt < 2; attempt++) await call('SaveSnapshot', good)
  expect(await codeOf(call('SaveSnapshot', { ...good, uploadId: 'other' }))).toBe('CONDITION_FAILED')
})

test('a former writer can neither trim nor finish its snapshot', async () => {
  const { call, append } = await start()
  const chunk = { ...(await append(3)), uploadId: 'u' }
  const { token } = await call('Campaign', { candidateId: 'a' })
  await call('SaveSnapshot', { ...chunk, token, data: Buffer.from('a') })
  expect(await call('Trim', { firstIndex: 2, token })).toEqual({ firstIndex: 2 })
  await call('Resign', { candidateId: 'a' })
  expect(await codeOf(call('Trim', { firstIndex: 3, token }))).toBe('WRITER_FENCED')
  expect(await codeOf(call('SaveSnapshot', { ...chunk, token, offset: 1, checksum: crc32('a') }))).toBe(
    'WRITER_FENCED',
  )
})

test('a read after a trimmed entry is checked for a fork against the snapshot', async () => {
  const { call, append, save } = await start()
  const position = await append()
  await save(position, contentOf(0))
  await call('Trim', { firstIndex: 2 })
  const read = (previousAppendedAtMs: number) =>
    codeOf(call('ReadPage', { fromIndex: 2, previousAppendedAtMs }))
  expect([await read(position.appendedAtMs), await read(1)]).toEqual(['ok', 'LEDGER_FORKED'])
})

test.each([0, 1])(
  'a full ledger (when_full %i) says why, and recovers by a snapshot and a trim',
  async (whenFull) => {
    const { call, append, save } = await start({}, { bytesMax: 50, whenFull })
    await save(await append(), contentOf(500))
    await call('Trim', { firstIndex: 2 })
    const position = await append(5)
    await expect(append()).rejects.toThrow('its newest snapshot needs the entries from 2')
    await save(position, contentOf(500))
    await call('Trim', { firstIndex: 7 })
    expect(await append()).toMatchObject({ index: 7 })
  },
)

test('a full quota admits only a snapshot that replaces as much, and counts it', async () => {
  const { call, append, save } = await start(SMALL)
  const fill = async (): Promise<number> => {
    let count = 0
    while ((await codeOf(append(1, 10_000))) === 'ok') count++
    return count
  }
  const last = async () => {
    const { lastIndex, lastAppendedAtMs } = await call('Status')
    return { index: lastIndex, appendedAtMs: lastAppendedAtMs }
  }
  const capacity = await fill()
  for (const size of [15, 16]) {
    const position = await last()
    await save(position, contentOf(size * 10_000))
    await call('Trim', { firstIndex: position.index + 1 })
    expect(await fill()).toBe(capacity - size)
  }
  expect(await codeOf(save(await last(), contentOf((capacity + 1) * 10_000)))).toBe('LIMIT_REACHED')
})

test('the leader frees abandoned uploads and snapshots without a client', async () => {
  const { sim, call, append, save, load } = await start()
  const { ledgers: view } = sim
  await save(await append(), contentOf(100))
  await load()
  await save(await append(), contentOf(0))
  await call('SaveSnapshot', { ...(await append()), uploadId: 'left', data: contentOf(100) })
  const before = view.retainedBytes
  await sim.run(65_000, 1_000)
  expect(before - view.retainedBytes).toBe(2 * 124)
})

test('a snapshot outlives the log that it was written to, and a crash', async () => {
  const { sim, append, save } = await start(SMALL)
  const content = contentOf(50_000)
  await save(await append(), content)
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  const { lastIndex } = sim.log
  for (let n = 0; sim.log.base.index < lastIndex; n++) {
    await sim.send('t', [String(n).padEnd(16_000)])
    await sim.run(1_000, 500)
  }
  sim.crash(new Prng(1))
  expect(await (await start({ ...SMALL, after: sim })).load()).toBe(content.toString())
})

test('an update shows what it would delete, and deletes only that', async () => {
  const { call, append } = await start({}, { bytesMax: 160, ageMsMax: 3_600_000 })
  await append(5)
  const limits = { entriesMax: 2, bytesMax: 0, whenFull: 1 }
  const shown = await call('UpdateLedger', { ...limits, dryRun: true })
  const retention = { ...limits, bytesMax: 2 ** 30, ageMsMax: 3_600_000 }
  expect(shown).toEqual({ retention, firstIndex: 4, deletedEntries: 3, deletedBytes: 30, full: false })
  expect(await codeOf(call('UpdateLedger', { ...limits, firstIndexMax: 3 }))).toBe('CONDITION_FAILED')
  expect(await codeOf(call('UpdateLedger', { bytesMax: 2 ** 41 }))).toBe('BAD_REQUEST')
  expect(await call('UpdateLedger', { ...limits, firstIndexMax: 4 })).toEqual(shown)
  expect(await call('Status')).toMatchObject({ retention, firstIndex: 4 })
})

test('an update reports whether it leaves the ledger full', async () => {
  const { call, append, save } = await start()
  const first = await append()
  await append(4)
  const isFull = async (limits: object): Promise<boolean> =>
    (await call('UpdateLedger', { ...limits, dryRun: true })).full
  expect([await isFull({ entriesMax: 5 }), await isFull({ entriesMax: 6 })]).toEqual([true, false])
  expect([await isFull({ bytesMax: 50 }), await isFull({ bytesMax: 51 })]).toEqual([true, false])
  expect(await isFull({ entriesMax: 4, whenFull: 1 })).toBe(false)
  await save(first, contentOf(0))
  expect(await isFull({ entriesMax: 4, whenFull: 1 })).toBe(true)
  expect(await isFull({ entriesMax: 5, whenFull: 1 })).toBe(false)
})

test('elections, updates and loads work on a full disk, but leave the end of its reserve to retention', async () => {
  const diskReserveBytes = 1 << 26
  const { sim, call, append, save, load } = await start({ diskReserveBytes })
  await save(await append(), contentOf(900), 3)
  const codesAt = async (share: number): Promise<string[]> => {
    sim.disk.capacityBytes = sim.disk.usedBytes + share * diskReserveBytes
    await sim.run(3_000, 500)
    const codes: string[] = []
    for (const name of ['Campaign', 'Resign', 'UpdateLedger'])
      codes.push(await codeOf(call(name, { candidateId: 'a', dryRun: true })))
    return codes
  }
  expect(await codesAt(1 / 2)).toEqual(['ok', 'ok', 'ok'])
  expect(await codesAt(1 / 10)).toEqual(['DISK_FULL', 'DISK_FULL', 'DISK_FULL'])
  const { lastIndex } = sim.log
  expect(await load()).toBe(contentOf(900).toString())
  expect(await codeOf(call('LoadSnapshot', { index: 2 }))).toBe('SNAPSHOT_NOT_FOUND')
  expect(sim.log.lastIndex).toBe(lastIndex)
  expect(await call('Trim', { firstIndex: 2 })).toEqual({ firstIndex: 2 })
})

test('a refused upload is released at once, also at the quota', async () => {
  const { sim, call, append, save } = await start(SMALL)
  const position = await append()
  const { retainedBytes } = sim.ledgers
  expect(await codeOf(save(position, contentOf(4 * SEGMENT_BYTES)))).toBe('LIMIT_REACHED')
  expect(sim.ledgers.retainedBytes).toBe(retainedBytes)
  const chunk = { ...position, uploadId: 'u', data: Buffer.from('a') }
  for (const change of [{ checksum: 1 }, { token: 1 }, { offset: 2 }]) {
    await call('SaveSnapshot', chunk)
    expect(await codeOf(call('SaveSnapshot', { ...chunk, offset: 1, ...change }))).not.toBe('ok')
    expect(sim.ledgers.retainedBytes).toBe(retainedBytes)
  }
})

const UPLOADED_BYTES = 230_000

/** A ledger has filled its share, a tiny one has taken some of the rest, and the first is uploading a snapshot. */
async function startAtQuota() {
  const started = await start(SMALL)
  const { call, append } = started
  await call('CreateLedger', { name: 'tiny', retention: {} })
  while ((await codeOf(append(1, 10_000))) === 'ok');
  while ((await codeOf(append(1, 1_000))) === 'ok');
  await call('Append', { ledger: 'tiny', entries: [Buffer.alloc(2_000)] })
  const { lastIndex: index, lastAppendedAtMs: appendedAtMs } = await call('Status')
  const upload = { index, appendedAtMs, uploadId: 'u' }
  const saveChunk = (offset: number) =>
    call('SaveSnapshot', { ...upload, offset, data: Buffer.alloc(10_000) })
  for (let offset = 0; offset < UPLOADED_BYTES; offset += 10_000) await saveChunk(offset)
  return { ...started, upload }
}

const appendTiny = (sim: SimBroker): Promise<string> =>
  codeOf(new SimCluster({ a: sim }).call('Ledger', 'Append', { ledger: 'tiny', entries: [Buffer.from('x')] }))

test.each([
  ['is refused', 'SaveSnapshot', { data: Buffer.alloc(30_000) }, 'LIMIT_REACHED'],
  ['is aborted', 'AbortSnapshot', {}, 'ok'],
  ['completes', 'SaveSnapshot', { checksum: crc32(Buffer.alloc(UPLOADED_BYTES)) }, 'ok'],
])('an upload beyond the quota that %s refuses no other application', async (_, name, request, code) => {
  const { sim, call, append, upload } = await startAtQuota()
  await sim.finish(sim.admin.createTopic('reminders', MESSAGE_TYPE_DELAY, 1))
  const expectOnlyOwnRefused = async (): Promise<void> => {
    // The account is measured between the rounds.
    for (let round = 0; round < 2; round++) {
      const reminder = delayed('reminders', 'x', sim.broker.storeTime() + 60_000)
      expect(await codeOf(sim.finish(sim.broker.operations.send(reminder)))).toBe('ok')
      expect([await appendTiny(sim), await codeOf(append(1, 1_000))]).toEqual(['ok', 'LIMIT_REACHED'])
      await sim.run(1_500, 500)
    }
  }
  await expectOnlyOwnRefused()
  expect(await codeOf(call(name, { ...upload, offset: UPLOADED_BYTES, ...request }))).toBe(code)
  await expectOnlyOwnRefused()
})

test('a new leader that finds an upload beyond the quota admits other ledgers again after its end', async () => {
  const { sim: former } = await startAtQuota()
  await former.finish(former.broker.close())
  const sim = await SimBroker.start({ ...LONG_TICKS, ...SMALL, after: former })
  while (!sim.broker.log.leading) await sim.run(250, 250)
  await sim.finish(sim.broker.room.kept.measure())
  expect(await appendTiny(sim)).toBe('LIMIT_REACHED')
  await new SimCluster({ a: sim }).call('Ledger', 'AbortSnapshot', { ledger, uploadId: 'u' })
  await sim.finish(sim.broker.room.kept.measure())
  expect(await appendTiny(sim)).toBe('ok')
})

test('an upload outlasts a full disk, on which it can be aborted and a snapshot discarded', async () => {
  const diskReserveBytes = 1 << 26
  const { sim, call, append, save } = await start({ diskReserveBytes })
  await save(await append(), contentOf(10))
  const chunk = { ...(await append()), uploadId: 'u', data: Buffer.from('a') }
  await call('SaveSnapshot', chunk)
  sim.disk.capacityBytes = sim.disk.usedBytes + diskReserveBytes / 10
  await sim.run(3_000, 500)
  expect(await codeOf(call('SaveSnapshot', { ...chunk, offset: 1 }))).toBe('DISK_FULL')
  expect(sim.ledgers.ledger(ledger).uploads).toHaveLength(1)
  for (const uploadId of ['u', 'u', 'u1']) await call('AbortSnapshot', { uploadId })
  expect(sim.ledgers.ledger(ledger)).toMatchObject({ uploads: [], snapshot: { index: 1 } })
  await call('DiscardSnapshot', (await call('Status')).snapshot)
  expect(await call('Status')).toMatchObject({ snapshot: null, entries: 2 })
})

test('only the named snapshot is discarded, and a needed one only on request', async () => {
  const { call, append, save } = await start()
  await save(await append(3), contentOf(10))
  await call('Trim', { firstIndex: 1, discardSnapshot: true })
  const { index, savedAtMs } = (await call('Status')).snapshot
  const discard = (change: object) => codeOf(call('DiscardSnapshot', { index, savedAtMs, ...change }))
  expect(await discard({ savedAtMs: savedAtMs + 1 })).toBe('CONDITION_FAILED')
  expect(await discard({ token: 1 })).toBe('WRITER_FENCED')
  await call('Trim', { firstIndex: 2 })
  expect(await discard({})).toBe('CONDITION_FAILED')
  expect([await discard({ allowLoss: true }), await discard({ allowLoss: true })]).toEqual(['ok', 'ok'])
  expect(await call('Status')).toMatchObject({ snapshot: null, firstIndex: 2 })
})
