import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { ageMember, BOUNDARIES } from '../../../../jepsen-like/cluster/aging.ts'
import { commandLine, commandOf, type RunOptions } from '../../../../jepsen-like/options.ts'
import { readLogBase } from '../../../../src/dledger/log/log-base.ts'
import { MetaStore } from '../../../../src/dledger/log/files/meta-store.ts'
import { loadMachine } from '../../../../src/broker/load-machine.ts'
import { openLogger } from '../../../../src/observe/logger.ts'
import { LevelKv } from '../../../../src/store/level-kv.ts'
import { NodeDisk } from '../../../../src/store/node-disk.ts'

const SEGMENT_BYTES = 2 ** 26

function optionsOf(...args: readonly string[]): RunOptions {
  const command = commandOf(args)
  if (typeof command === 'string' || !('options' in command)) throw new Error(JSON.stringify(command))
  return command.options
}

test.each([...BOUNDARIES])(
  'an aged member loads whole, with its counters just below %s',
  async (_, boundary) => {
    const folder = mkdtempSync(join(tmpdir(), 'dledger-aging-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    mkdirSync(join(folder, 'log'))
    const disk = new NodeDisk(folder)
    const { logger } = openLogger({ level: 'warn', file: undefined, fields: {} })
    await (await MetaStore.open(disk, { create: true }, logger)).close()

    await ageMember(folder, boundary, SEGMENT_BYTES, [{ name: 't', messageType: 1, queueCount: 1 }])

    const kv = await LevelKv.open(join(folder, 'tables'))
    const { machine, problems } = await loadMachine(kv)
    await kv.close()
    const base = await readLogBase(disk)
    const queue = [...machine.topics()].flatMap(({ queues }) => queues.map((one) => machine.queue(one)))[0]
    expect(problems).toEqual([])
    expect(base.position).toBe(boundary - SEGMENT_BYTES)
    expect(machine.appliedIndex).toBe(base.index)
    for (const counter of [base.index, base.term, queue?.minOffset, queue?.nextOffset]) {
      expect(counter).toBeLessThan(boundary)
      expect(counter).toBeGreaterThan(boundary - 1_000)
    }
  },
)

test('the command that repeats a run keeps its boundary', () => {
  expect(commandLine(optionsOf('--start-near', '2^32'))).toContain('--start-near 2^32')
})

test('all workloads together leave out those that fill the log', () => {
  expect(optionsOf('--workload', 'all').workloads).not.toContain('conservation')
  expect(optionsOf('--workload', 'queue,conservation').workloads).toContain('conservation')
})

test.each([
  [['--start-near', '2^33'], '--start-near is 2^31 or 2^32, not 2^33'],
  [['--start-near', '2^31', '--nodes', 'nodes'], 'cannot be used with --nodes'],
  [['--workload', 'conservation', '--nodes', 'nodes'], 'cannot run with --nodes'],
  [['--workload', 'conservation,over-budget'], 'both fill the log'],
])('%j is refused with its cause', (args, cause) => {
  expect(commandOf(args)).toContain(cause)
})
