/** Ledger entries on their way from a stopped member, through the file of `site return` or `data export`, into a running ledger. */
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parseExportedLine } from '../../../src/backup/exported-line.ts'
import { LEDGER_APPEND_ENTRIES_MAX, LEDGER_ENTRY_BYTES_MAX } from '../../../src/base/limits.ts'
import { segmentPath } from '../../../src/dledger/log/files/segment.ts'
import { SimBroker, type SimBrokerOptions } from '../../support/simulated/sim-broker.ts'
import { branchOf, copyOf, linesAfter, SimCluster } from '../../support/simulated/sim-resend.ts'

const FIXTURE = new URL('../../formats/exported-messages-2.jsonl', import.meta.url)
const ledger = 'events'

/** A group of one member with the service of ledgers. */
class Site {
  readonly sim: SimBroker
  readonly cluster: SimCluster

  private constructor(sim: SimBroker) {
    this.sim = sim
    this.cluster = new SimCluster({ a: sim })
  }

  static async start(options: SimBrokerOptions = {}): Promise<Site> {
    return new Site(await SimBroker.start(options))
  }

  async branch(options: SimBrokerOptions = {}): Promise<Site> {
    return new Site(await branchOf(this.sim, options))
  }

  call(name: string, request: object) {
    return this.cluster.call('Ledger', name, request)
  }

  append(texts: readonly string[], terms = {}) {
    return this.call('Append', { ledger, entries: texts.map((text) => Buffer.from(text)), ...terms })
  }

  async texts(name = ledger): Promise<string[]> {
    return (await this.call('ReadPage', { ledger: name })).entries.map(({ body }) =>
      Buffer.from(body).toString(),
    )
  }

  /** As `site return`. */
  async exportAfter(index: number): Promise<string[]> {
    await this.sim.finish(this.sim.broker.close())
    return linesAfter(copyOf(this.sim), index)
  }

  /** As `data export`. */
  async exportAgainst(site: Site): Promise<string[]> {
    return (await this.compareWith(site)).lines
  }

  async compareWith(site: Site) {
    const { lines, ledgers } = await site.cluster.export(copyOf(this.sim))
    return { lines, counts: ledgers }
  }

  async resend(lines: readonly string[], options = {}) {
    return (await this.cluster.resend(lines, options)).ledgerEntries
  }
}

const previews = (lines: readonly string[]): string[] => lines.map((line) => JSON.parse(line).preview.trim())

async function forked(retention = {}): Promise<{ old: Site; active: Site; fork: number }> {
  const old = await Site.start()
  await old.call('CreateLedger', { name: ledger, retention })
  await old.append(['first', 'tick'])
  return { old, fork: old.sim.log.lastIndex, active: await old.branch() }
}

test.each(['site return', 'data export'])(
  'the entries of %s are appended once, in order',
  async (command) => {
    const { old, active, fork } = await forked()
    for (const _ of [1, 2]) await old.append(['tick', '', 'tick'], { idempotencyKey: 'repeated' })
    await expect(old.append(['refused'], { expectedLastIndex: 1 })).rejects.toThrow('expected')
    await old.append(['last'])
    await active.append(['meanwhile'])
    const lines = await (command === 'site return' ? old.exportAfter(fork) : old.exportAgainst(active))
    expect(previews(lines)).toEqual(['tick', '', 'tick', 'last'])
    expect(await active.resend(lines.slice(0, 1))).toEqual({ appended: 1, present: 0 })
    expect(await active.resend(lines)).toEqual({ appended: 3, present: 1 })
    expect(await active.resend(lines)).toEqual({ appended: 0, present: 4 })
    expect(await active.texts()).toEqual(['first', 'tick', 'meanwhile', 'tick', '', 'tick', 'last'])
    expect(await old.exportAgainst(active)).toEqual([])
  },
)

test('an export counts the common, the resent, the missing and the damaged entries', async () => {
  const old = await Site.start({ segmentBytes: 1 << 17 })
  await old.call('CreateLedger', { name: ledger })
  await old.append(['first', 'tick'])
  const active = await old.branch({ segmentBytes: 1 << 17 })
  for (const text of ['resent', 'damaged', 'lost']) await old.append([text])
  await active.resend((await old.exportAgainst(active)).slice(0, 1))
  // Damage in the last segment would end the log.
  await old.sim.finish(old.sim.admin.createTopic('filler', 0, 1))
  for (let n = 0; n < 10; n++) await old.sim.send('filler', [`${n}`.padEnd(16_000)])
  await old.sim.run(12_000, 500)
  await old.sim.finish(old.sim.broker.close())
  old.sim.disk.edit(segmentPath(0), (bytes) => bytes.with(Buffer.from(bytes).indexOf('damaged'), 0))
  const { lines, counts } = await old.compareWith(active)
  expect(previews(lines)).toEqual(['lost'])
  expect(counts).toEqual([{ ledger, present: 3, missing: 1, unreadable: 1, needsCreation: false }])
})

test('an empty entry at the very end of a segment is exported', async () => {
  const segmentBytes = 1 << 17
  const old = await Site.start({ segmentBytes })
  await old.call('CreateLedger', { name: ledger })
  const appendPadded = async (size: number): Promise<number> => {
    const { end } = old.sim.log
    await old.append(['x'.repeat(size), ''])
    return old.sim.log.end - end - size
  }
  let overhead = 0
  while (segmentBytes - old.sim.log.end > 40_000) overhead = await appendPadded(20_000)
  const fork = old.sim.log.lastIndex
  await appendPadded(segmentBytes - old.sim.log.end - overhead)
  expect(old.sim.log.end).toBe(segmentBytes)
  expect(previews(await old.exportAfter(fork))).toEqual([expect.stringContaining('x'), ''])
})

test('a ledger that only the old site had is created with its retention, if that is asked for', async () => {
  const [old, active] = [await Site.start(), await Site.start()]
  const retention = { entriesMax: 2, bytesMax: 4_096, ageMsMax: 86_400_000, whenFull: 1 }
  await old.call('CreateLedger', { name: ledger, retention })
  await old.append(['a', 'b', 'c'])
  const lines = await old.exportAfter(0)
  await expect(active.resend(lines)).rejects.toThrow('--create')
  expect(await active.resend(lines, { createsTopics: true })).toEqual({ appended: 3, present: 0 })
  expect((await active.call('Status', { ledger })).retention).toEqual(retention)
  // The ledger has dropped the first line, which must not return after the others.
  expect(await active.resend(lines)).toEqual({ appended: 0, present: 3 })
  expect(await active.texts()).toEqual(['b', 'c'])
})

test('of two resends that run together, apply stores one', async () => {
  const { active } = await forked()
  const request = {
    name: ledger,
    isLedger: true,
    items: [{ position: 3, check: 1, bytes: Buffer.from('lost') }],
  }
  const { log } = active.sim.broker
  const propose = log.propose.bind(log)
  log.propose = async (command) => (await Promise.all([propose(command), propose(command)]))[1]
  expect(await active.cluster.call('Storage', 'Resend', request)).toEqual({ count: 0 })
  expect(await active.texts()).toEqual(['first', 'tick', 'lost'])
})

test('the largest entries, and more than one append can hold, are appended', async () => {
  const { old, active, fork } = await forked()
  for (const letter of 'ab') await old.append([letter.repeat(LEDGER_ENTRY_BYTES_MAX)])
  await old.append(Array.from({ length: LEDGER_APPEND_ENTRIES_MAX }, (_, n) => `${n}`))
  await old.append(['last'])
  expect(await active.resend(await old.exportAfter(fork))).toEqual({
    appended: LEDGER_APPEND_ENTRIES_MAX + 3,
    present: 0,
  })
})

test('a full ledger refuses the entries, and takes them after a trim', async () => {
  const { old, active, fork } = await forked({ entriesMax: 4 })
  await old.append(['fits', 'lost'])
  await active.append(['meanwhile'])
  const lines = await old.exportAfter(fork)
  await expect(active.resend(lines)).rejects.toMatchObject({ code: 'LIMIT_REACHED' })
  await active.call('Trim', { ledger, firstIndex: 3 })
  await active.resend(lines)
  expect(await active.texts()).toEqual(['meanwhile', 'fits', 'lost'])
})

test('an entry that retention has moved behind the fork is not new', async () => {
  const segmentBytes = 1 << 17
  const old = await Site.start({
    segmentBytes,
    retention: { hours: 1_000, bytes: 3 * segmentBytes, awayBytes: 0 },
  })
  await old.call('CreateLedger', { name: ledger })
  await old.append(['moved'])
  await old.sim.finish(old.sim.admin.createTopic('filler', 0, 1))
  await old.sim.run(100)
  for (let n = 0; n < 40; n++) await old.sim.send('filler', [`${n}`.padEnd(16_000)])
  const { lastIndex: fork, end } = old.sim.log
  await old.sim.run(25_000, 500)
  expect(old.sim.ledgers.neededFrom()).toBeGreaterThan(end)
  await old.append(['lost'])
  await old.sim.run(12_000, 500)
  const lines = await old.exportAfter(fork)
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { preview: 'lost', index: 2, common: { index: 1 } },
  ])
})

test('a version 2 file is appended once', async () => {
  const lines = readFileSync(FIXTURE, 'utf8').trimEnd().split('\n')
  const active = await Site.start()
  await active.resend(lines, { createsTopics: true })
  expect(await active.texts()).toEqual(['tick', '', 'tick', 'last'])
  expect(await active.resend(lines.slice(3))).toEqual({ appended: 0, present: 2 })
})

test('an entry that is cut, altered, too large or newer is refused by its number', () => {
  const line = readFileSync(FIXTURE, 'utf8').split('\n')[1]
  const large = Buffer.alloc(LEDGER_ENTRY_BYTES_MAX + 1).toString('base64')
  const changed = [{ body: 'no base64' }, { body: large }, { version: 3 }, { version: 4 }, { common: null }]
  for (const text of [
    line.slice(0, -3),
    ...changed.map((one) => JSON.stringify({ ...JSON.parse(line), ...one })),
  ])
    expect(() => parseExportedLine(text, 'line 7')).toThrow(
      'line 7 is incomplete, or not a line of an export',
    )
})

test('a ledger needs creation only if the cluster lacks it', async () => {
  const { old, active } = await forked()
  expect((await old.compareWith(active)).counts).toMatchObject([{ missing: 0, needsCreation: false }])
  expect((await old.compareWith(await Site.start())).counts).toMatchObject([
    { missing: 2, needsCreation: true },
  ])
})

test.each([
  ['tick lost', 'tick'],
  ['lost tick', 'tick'],
  ['tick lost tick', 'tick tick'],
])('of the lines "%s", a ledger that was trimmed to "%s" gets all', async (saved, kept) => {
  const { old, active, fork } = await forked()
  await old.append(saved.split(' '))
  await active.append(['meanwhile', ...kept.split(' ')])
  await active.call('Trim', { ledger, firstIndex: 4 })
  await active.resend(await old.exportAfter(fork))
  expect(await active.texts()).toEqual(`${kept} ${saved}`.split(' '))
})

test('lines that would displace newer entries can go to a new ledger', async () => {
  const { old, active, fork } = await forked({ entriesMax: 2, whenFull: 1 })
  await old.append(['lost', 'tick'])
  await active.append(['meanwhile', 'tick', 'other'])
  const lines = await old.exportAfter(fork)
  await expect(active.resend(lines)).rejects.toThrow('a new "ledger"')
  await active.resend(
    lines.map((line) => line.replace(ledger, 'rescued')),
    { createsTopics: true },
  )
  expect(await active.texts('rescued')).toEqual(['lost', 'tick'])
  expect(await active.texts()).toEqual(['tick', 'other'])
})

test.each([
  ['a b c d e f', 5],
  ['a b c d e f g h i', 4],
  ['tick b c d tick f', 6],
  ['tick b c tick e f', 6],
  ['tick b tick tick e', 4],
])('a resend of "%s" that stopped after %i lines ends with the newest three', async (saved, count) => {
  const { old, active, fork } = await forked({ entriesMax: 3, whenFull: 1 })
  await old.append(saved.split(' '))
  const lines = await old.exportAfter(fork)
  await active.resend(lines.slice(0, count))
  expect(await active.resend(lines)).toEqual({ appended: lines.length - count, present: count })
  expect(await active.texts()).toEqual(saved.split(' ').slice(-3))
})

test.each([
  ['tick b c d tick f', 'tick f live'],
  ['tick b tick', 'tick live live'],
  ['a b c d', 'live c d'],
  ['x y x', 'y x live'],
  ['a', 'x y z'],
  ['a b c d', 'a c d'],
])('the lines "%s" displace nothing of a full ledger with "%s"', async (saved, kept) => {
  const { old, active, fork } = await forked({ entriesMax: 3, whenFull: 1 })
  await old.append(saved.split(' '))
  await active.append(['dropped', ...kept.split(' ')])
  await expect(active.resend(await old.exportAfter(fork))).rejects.toMatchObject({
    code: 'ILLEGAL_OPERATION',
  })
  expect(await active.texts()).toEqual(kept.split(' '))
})

test.each([
  ['a b', 'x', 'x a b'],
  ['a b', 'a', 'a a b'],
])('the lines "%s" are appended to a ledger of three that got "%s"', async (saved, meanwhile, result) => {
  const { old, active, fork } = await forked({ entriesMax: 3, whenFull: 1 })
  await old.append(saved.split(' '))
  await active.append(meanwhile.split(' '))
  await active.resend(await old.exportAfter(fork))
  expect(await active.texts()).toEqual(result.split(' '))
})

test('a repeated resend displaces no newer entry', async () => {
  const { old, active, fork } = await forked({ entriesMax: 3, whenFull: 1 })
  await old.append(['a', 'b', 'c', 'd', 'e', 'f'])
  const lines = await old.exportAfter(fork)
  await active.resend(lines)
  await active.append(['live'])
  expect(await active.resend(lines)).toEqual({ appended: 0, present: 6 })
  expect(await active.texts()).toEqual(['e', 'f', 'live'])
})

test('a file is appended once to a ledger that is smaller than the exported one', async () => {
  const [{ old }, active] = [await forked(), await Site.start()]
  await active.call('CreateLedger', { name: ledger, retention: { entriesMax: 1, whenFull: 1 } })
  const lines = await old.exportAfter(0)
  await active.resend(lines)
  expect(await active.resend(lines)).toEqual({ appended: 0, present: 2 })
})

test('a file that exceeds the bytes of a ledger that drops its oldest entries is appended once', async () => {
  const { old, active, fork } = await forked({ bytesMax: 4_096, whenFull: 1 })
  for (let n = 0; n < 60; n++) await old.append([`${n}`.padEnd(100)])
  const lines = await old.exportAfter(fork)
  for (let end = 10; end <= 60; end += 10) await active.resend(lines.slice(0, end))
  expect((await active.texts()).length).toBeLessThan(60)
  expect(await active.resend(lines)).toEqual({ appended: 0, present: 60 })
})

test.each([
  [2_000, 'resolves'],
  [2_001, 'rejects'],
])('the resend of 2,096 bytes to a ledger of 4,096 with %i newer bytes %s', async (bytes, outcome) => {
  const { old, active, fork } = await forked({ bytesMax: 4_096, whenFull: 1 })
  await old.append(['x'.repeat(2_096)])
  await active.append(['y'.repeat(bytes)])
  const expected = outcome === 'resolves' ? { appended: 1 } : { code: 'ILLEGAL_OPERATION' }
  expect(await active.resend(await old.exportAfter(fork)).catch((error) => error)).toMatchObject(expected)
  expect(await active.texts()).toContain('y'.repeat(bytes))
})

test('a ledger with a writer refuses a resend, says what to do, and accepts it afterwards', async () => {
  const { old, active } = await forked()
  await old.append(['lost'])
  const lines = await old.exportAgainst(active)
  await active.call('Campaign', { ledger, candidateId: 'a', leaseMs: 60_000 })
  await expect(active.resend(lines)).rejects.toThrow('stop its candidates and repeat the command')
  await active.call('Resign', { ledger, candidateId: 'a' })
  expect(await active.resend(lines)).toEqual({ appended: 1, present: 0 })
})

test('an export reports a snapshot that replaces entries which the cluster lacks', async () => {
  const { old, active } = await forked()
  const { lastIndex: index, appendedAtMs } = await old.append(['lost', 'too'])
  await old.sim.run(100)
  await old.call('SaveSnapshot', { ledger, uploadId: 'u', index, appendedAtMs, checksum: 0 })
  expect((await old.compareWith(active)).counts[0]).not.toHaveProperty('omittedSnapshotIndex')
  for (const firstIndex of [4, 5]) {
    await old.call('Trim', { ledger, firstIndex })
    expect((await old.compareWith(active)).counts).toMatchObject([{ omittedSnapshotIndex: 4 }])
  }
  expect((await old.compareWith(await old.branch())).counts[0]).not.toHaveProperty('omittedSnapshotIndex')
})
