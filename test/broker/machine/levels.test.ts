import { describe, expect, test } from 'vitest'
import { millis } from '../../../src/base/brand.ts'
import { crc32 } from '../../../src/base/crc32.ts'
import type { KvWrite } from '../../../src/base/ports.ts'
import { UnknownVersionError } from '../../../src/base/state-machine.ts'
import { isKnownVersion } from '../../../src/broker/machine/codec/command-decode.ts'
import { COMMAND_KINDS, encodeCommand } from '../../../src/broker/machine/codec/command-encode.ts'
import { finishCommand, startCommand } from '../../../src/broker/machine/codec/command-header.ts'
import { levelOf } from '../../../src/broker/machine/codec/command-traits.ts'
import { encodeEntry } from '../../../src/broker/machine/codec/entry-codec.ts'
import { FIRST_LEVEL, NEWEST_LEVEL } from '../../../src/broker/machine/levels.ts'
import { TABLE_META } from '../../../src/broker/machine/rows/tables.ts'
import { LEDGER_COMMANDS_BY_KIND, LEDGER_KINDS } from '../../../src/broker/machine/ledger/command-codec.ts'
import { Harness, load } from './support/harness.ts'

/** Kinds and versions that programs of the first level know, as `kind.version`. This list never changes. */
const FIRST = `
  1.1 2.1 3.1 3.2 4.1 5.1 6.1 7.1 8.1 9.1 10.1 10.2 11.1 12.1 13.1 14.1 15.1 16.1 17.1 18.1 20.1
  21.1 22.1 24.1 28.1 29.1 30.1 34.1 35.1 36.1 40.1 41.1 42.1 43.1 44.1 64.1 65.1 66.1 67.1 68.1`
  .trim()
  .split(/\s+/)
/** What each later level brought. A level that was released never changes. */
const LATER: Readonly<Record<number, readonly string[]>> = {
  2: ['3.3', '9.2', '21.2', '45.1', '48.1', '49.1', '50.1', '52.1', '53.1', '54.1'],
  3: ['69.1'],
  4: ['1.2', '3.4', '20.2', '21.3'],
  5: ['10.3', '55.1', '58.1'],
  6: ['59.1', '60.1', '61.1', '62.1', '63.1'],
  7: ['5.2', '71.1', '72.1', '73.1', '74.1'],
  8: ['28.2', '29.2', '30.2', '80.1', '81.1', '82.1', '83.1', '84.1', '85.1', '86.1', '87.1'],
  9: ['90.1', '94.1'],
  10: ['100.1', '102.1', '103.1', '104.1', '104.2', '105.1'],
  11: [
    '3.5',
    '20.3',
    '21.4',
    '28.3',
    '29.3',
    '30.3',
    '104.3',
    '112.1',
    '113.1',
    '114.1',
    '115.1',
    '116.1',
    '120.1',
  ],
  12: [],
  13: ['127.1', '128.1'],
  14: ['129.1', '130.1'],
  15: ['1.3', '2.2', '20.4', '28.4', '29.4', '30.4', '53.2', '104.4', '129.2', '131.1', '137.1', '140.1'],
  16: ['7.2', '8.2', '15.2', '16.2', '45.2', '144.1', '145.1', '128.2', '143.1'],
  17: [
    '16.3',
    '20.5',
    '144.2',
    '151.1',
    '152.1',
    '28.5',
    '29.5',
    '146.1',
    '147.1',
    '128.3',
    '42.2',
    '8.3',
    '64.2',
    '67.2',
    '160.1',
    '161.1',
    '162.1',
    '164.1',
    '165.1',
    '166.1',
  ],
  18: [
    '3.6',
    '8.4',
    '9.3',
    '21.5',
    '22.2',
    '67.3',
    '153.1',
    '154.1',
    '155.1',
    '156.1',
    '167.1',
    '168.1',
    '169.1',
  ],
  19: ['3.7', '16.4', '21.6'],
}

/** The meta row with another level, and the checksum that belongs to it. */
function withLevel({ key, value }: KvWrite, level: number): KvWrite {
  const changed = Buffer.from(value ?? [])
  changed.writeUInt32BE(level, 88)
  changed.writeUInt32BE(crc32(changed.subarray(0, -4)), changed.byteLength - 4)
  return { key, value: changed }
}

describe('levels of formats', () => {
  test('every kind and version of a command has the level that it came with', () => {
    const levels = new Map<string, number>()
    for (const kind of [...Object.values(COMMAND_KINDS), ...Object.values(LEDGER_KINDS)]) {
      if (kind === COMMAND_KINDS.activate) continue
      const ledgerVersions = LEDGER_COMMANDS_BY_KIND[kind]?.versions.length ?? 0
      for (let version = 1; version <= ledgerVersions || isKnownVersion(kind, version); version++) {
        levels.set(`${kind}.${version}`, levelOf({ chunks: [Uint8Array.of(kind, version)] }))
      }
    }
    const expected = [
      ...FIRST.map((name) => [name, FIRST_LEVEL] as const),
      ...Object.entries(LATER).flatMap(([level, names]) =>
        names.map((name) => [name, Number(level)] as const),
      ),
    ]
    expect(levels).toEqual(new Map(expected))
    expect(Math.max(...Object.keys(LATER).map(Number))).toBe(NEWEST_LEVEL)
  })

  test('only a contact with a start time in the cluster needs level 7', () => {
    const contact = { type: 'contact', group: 'g', topicId: 1, timeOffsets: [] } as const
    expect(levelOf(encodeCommand(contact))).toBe(FIRST_LEVEL)
    expect(levelOf(encodeCommand({ ...contact, startedAt: millis(1) }))).toBe(7)
  })

  test('a group begins at the first level, goes up by a command and never down', () => {
    const harness = new Harness()
    expect(harness.machine.level).toBe(FIRST_LEVEL)
    harness.one({ type: 'activate', level: 2 })
    expect(harness.machine.level).toBe(2)
    harness.one({ type: 'activate', level: 1 })
    expect(harness.machine.level).toBe(2)
  })

  test('the level is there after a restart', () => {
    const harness = new Harness()
    harness.one({ type: 'activate', level: 2 })
    const { digest } = harness
    harness.restart()
    expect(harness.machine.level).toBe(2)
    expect(harness.digest).toBe(digest)
  })

  test('a level that this program does not know stops it before it applies anything of the entry', () => {
    const harness = new Harness()
    const activate = finishCommand(startCommand(COMMAND_KINDS.activate, NEWEST_LEVEL + 1))
    const { chunks } = encodeEntry(millis(1), [encodeCommand({ type: 'advance' }), activate])
    expect(() => harness.applyData(Buffer.concat(chunks))).toThrow(UnknownVersionError)
    expect(harness.machine.appliedIndex).toBe(0)
  })

  test('tables of a level that this program does not know are refused in a sentence', () => {
    const harness = new Harness()
    harness.one({ type: 'activate', level: 2 })
    harness.drain()
    const rows = [...harness.table.values()].map((row) =>
      row.key[1] === TABLE_META ? withLevel(row, NEWEST_LEVEL + 1) : row,
    )
    expect(() => load(rows, {})).toThrow(
      `uses formats of level ${NEWEST_LEVEL + 1}, this program knows ${NEWEST_LEVEL}: run the newer version`,
    )
  })
})
