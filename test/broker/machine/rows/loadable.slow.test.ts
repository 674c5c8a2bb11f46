import { join } from 'node:path'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { QueueOffset } from '../../../../src/base/brand.ts'
import type { KvRows } from '../../../../src/base/ports.ts'
import { Prng } from '../../../../src/base/prng.ts'
import { examineRows, machineOf } from '../../../../src/broker/load-machine.ts'
import { COMMAND_KINDS } from '../../../../src/broker/machine/codec/command-encode.ts'
import type { Command } from '../../../../src/broker/machine/commands.ts'
import {
  CLASSIC_LEVEL,
  DANGLING_ROWS_LEVEL,
  NEWEST_LEVEL,
  STRICT_TEXT_LEVEL,
} from '../../../../src/broker/machine/levels.ts'
import { TABLE_DEDUPE, TABLE_PULL_OFFSET } from '../../../../src/broker/machine/rows/tables.ts'
import { readCheckpointRows } from '../../../../src/dledger/tables/checkpoint-file.ts'
import { NodeDisk } from '../../../../src/store/node-disk.ts'
import { AnyCommands } from '../support/any-command.ts'
import { entryOf, Harness } from '../support/harness.ts'
import { requestKey } from '../support/messages.ts'

const SIZES = { dedupeIdsMax: 1 << 9, requestsMax: 1 << 9, endedTransactionsMax: 1 << 8, bulkStepCostMax: 24 }
const ENTRIES = 400

async function* rowsOf({ table }: Harness): KvRows {
  yield Array.from(table.values(), ({ key, value }) => [key, value ?? new Uint8Array()] as const)
}

test('after any commands the rows load, and a member that restarts agrees with one that does not', async () => {
  const drawn = new Set<string>()
  await fc.assert(
    fc.property(fc.noShrink(fc.nat()), async (seed) => {
      const random = new Prng(seed)
      const source = new AnyCommands(random)
      const [running, restarting] = [new Harness(SIZES), new Harness(SIZES)]
      // The sample of `compact` raises the floor to here, and no leader raises it past the end of the log.
      for (const harness of [running, restarting]) harness.skipTo(4_096)
      const upgradeAt = 1 + random.below(ENTRIES)
      for (let at = 0; at < ENTRIES; at++) {
        const level = at === 0 ? CLASSIC_LEVEL : random.pick([9, NEWEST_LEVEL])
        const commands: Command[] =
          at === 0 || at === upgradeAt ? [{ type: 'activate', level }] : source.next(running.machine)
        const laterMs = random.chance(0.02) ? 700_000 : random.pick([0, 0, 3000])
        const replies = running.apply(commands, laterMs)
        expect(restarting.apply(commands, laterMs)).toEqual(replies)
        source.learn(commands, replies)
        for (const { type } of commands) drawn.add(type)
        if (!random.chance(0.05)) continue
        restarting.restart()
        expect(restarting.digest).toBe(running.digest)
      }
      expect(running.machine.faults()).toEqual([])
      expect(running.reload().digests()).toEqual(restarting.machine.digests())
      expect(await examineRows(rowsOf(running))).toEqual(running.machine.digests().applied)
    }),
    { numRuns: 30 },
  )
  expect([...drawn].sort()).toEqual(Object.keys(COMMAND_KINDS).sort())
})

test('a dry run of the loader refuses every row that is missing or changed, as the loader does', async () => {
  const harness = new Harness(SIZES)
  const source = new AnyCommands(new Prng(5))
  harness.one({ type: 'activate', level: 9 })
  for (let at = 0; at < ENTRIES; at++) harness.apply(source.next(harness.machine))
  harness.drain()
  expect([...harness.table.values()].some(({ key }) => key[1] === TABLE_DEDUPE)).toBe(true)
  for (const [name, row] of new Map(harness.table)) {
    harness.table.delete(name)
    await expect(examineRows(rowsOf(harness))).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
    harness.table.set(name, { key: row.key, value: Uint8Array.of(...(row.value ?? []), 0) })
    await expect(examineRows(rowsOf(harness))).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
    harness.table.set(name, row)
  }
})

test('a checkpoint that its own version refused loads with the digest that it was written with', async () => {
  const disk = new NodeDisk(join(import.meta.dirname, '..', '..', '..', 'formats', 'checkpoint-2'))
  const written = { index: 9, digest: '4a79e5fb262d33d0' }
  expect(await examineRows(readCheckpointRows(disk))).toEqual(written)
  const { machine, problems } = await machineOf(readCheckpointRows(disk))
  expect([problems, machine.faults(), machine.digests().applied]).toEqual([[], [], written])
  expect(machine.group('billing')?.classic?.members.map(({ clientId }) => clientId)).toEqual(['a', '\uFEFFa'])
  expect([machine.queue(2), machine.pullOffset(1, 2)?.offset]).toEqual([undefined, 0])
})

describe('an offset in a lite topic that its group does not read', () => {
  function afterDeletion(level: number, deletion: Command): Harness {
    const harness = new Harness()
    harness.apply([
      { type: 'activate', level },
      { type: 'createTopic', name: 'chats', messageType: 5, queueCount: 1 },
      { type: 'openLite', topicId: 1, names: ['room'] },
      { type: 'contact', group: 'g', topicId: null, timeOffsets: [] },
      { type: 'updateOffset', request: requestKey(1), groupId: 1, queue: 2, offset: 0 as QueueOffset },
    ])
    harness.one(deletion, 3_600_000)
    return harness
  }

  function offsetRows(harness: Harness): number {
    harness.drain()
    return [...harness.table.values()].filter(({ key }) => key[1] === TABLE_PULL_OFFSET).length
  }

  const deletions: Command[] = [
    { type: 'deleteTopic', name: 'chats' },
    { type: 'dropLite', leases: [], queues: [2] },
  ]

  test.each(deletions)('is deleted by $type', (deletion) => {
    expect(offsetRows(afterDeletion(DANGLING_ROWS_LEVEL, deletion))).toBe(0)
  })

  test.each(deletions)('survives $type at level 8, loads, and is deleted by the upgrade', (deletion) => {
    const harness = afterDeletion(CLASSIC_LEVEL, deletion)
    const { digest } = harness
    harness.restart()
    expect([harness.digest, offsetRows(harness)]).toEqual([digest, 1])
    harness.one({ type: 'activate', level: DANGLING_ROWS_LEVEL })
    expect(offsetRows(harness)).toBe(0)
  })
})

describe('text in a command', () => {
  function liteTopicsAfter(level: number, entry: (stampMs: number) => Uint8Array): string[] {
    const harness = new Harness()
    harness.apply([
      { type: 'activate', level },
      { type: 'createTopic', name: 'chats', messageType: 5, queueCount: 1 },
    ])
    harness.applyData(entry(harness.nowMs))
    return Array.from(harness.reload().liteTopics(1), ({ name }) => name)
  }

  const open = (stampMs: number, name: string): Uint8Array =>
    entryOf(stampMs, [{ type: 'openLite', topicId: 1, names: [name] }])

  test('loses one byte order mark at level 8 and none from level 9 on', () => {
    const entry = (stampMs: number): Uint8Array => open(stampMs, '\uFEFF\uFEFFa')
    expect(liteTopicsAfter(CLASSIC_LEVEL, entry)).toEqual(['\uFEFFa'])
    expect(liteTopicsAfter(STRICT_TEXT_LEVEL, entry)).toEqual(['\uFEFF\uFEFFa'])
  })

  test('that ends inside a character is replaced at level 8 and refused from level 9 on', () => {
    const entry = (stampMs: number): Uint8Array => Uint8Array.from(open(stampMs, 'ab')).fill(0xc3, -1)
    expect(liteTopicsAfter(CLASSIC_LEVEL, entry)).toEqual(['a\uFFFD'])
    expect(liteTopicsAfter(STRICT_TEXT_LEVEL, entry)).toEqual([])
  })
})
