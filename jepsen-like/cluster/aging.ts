/**
 * Makes a new group look years old: every counter starts just below a boundary, so that a short run crosses it. This
 * build's own writers rewrite the data directories into the state that a member has after retention.
 */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { logIndex, logPosition, queueOffset, term } from '../../src/base/brand.ts'
import { QUEUE_PAGE_POINTERS } from '../../src/base/limits.ts'
import { createTopic } from '../../src/broker/machine/catalog/catalog-commands.ts'
import { BrokerMachine } from '../../src/broker/machine/index.ts'
import { MachineState } from '../../src/broker/machine/state.ts'
import { writeLogBase } from '../../src/dledger/log/log-base.ts'
import { MetaStore } from '../../src/dledger/log/files/meta-store.ts'
import { openLogger } from '../../src/observe/logger.ts'
import { LevelKv } from '../../src/store/level-kv.ts'
import { NodeDisk } from '../../src/store/node-disk.ts'
import type { TopicSpec } from '../workloads/workload.ts'

/** The boundaries that `--start-near` accepts. */
export const BOUNDARIES: ReadonlyMap<string, number> = new Map([
  ['2^31', 2 ** 31],
  ['2^32', 2 ** 32],
])

/** How far below the boundary each counter starts. The log position starts one segment below it. */
const ENTRIES_BELOW = 500
const TERMS_BELOW = 2
const OFFSETS_BELOW = 10
const IDS_BELOW = 2
/** Ids of topics, groups and queues are 32 bits wide, so 2^31 is the only boundary that they cross. */
const ID_BOUNDARY = 2 ** 31

/**
 * Replaces the state of a stopped member that holds no messages. `topics` are created with their queue offsets below the
 * boundary. The same arguments give every member the same state.
 */
export async function ageMember(
  dataFolder: string,
  boundary: number,
  segmentBytes: number,
  topics: readonly TopicSpec[],
): Promise<void> {
  const base = {
    position: logPosition(boundary - segmentBytes),
    index: logIndex(boundary - ENTRIES_BELOW),
    term: term(boundary - TERMS_BELOW),
    chain: 1,
    configuration: null,
  }
  const state = new MachineState()
  const machine = new BrokerMachine(state)
  state.appliedIndex = base.index
  state.floor = state.rising = base.position
  state.nextTopicId = state.nextGroupId = state.nextQueue = ID_BOUNDARY - IDS_BELOW
  for (const topic of topics) createAgedTopic(state, topic, boundary)

  for (const name of ['tables', 'index']) rmSync(join(dataFolder, name), { recursive: true, force: true })
  const kv = await LevelKv.open(join(dataFolder, 'tables'))
  await kv.batch(machine.drain())
  await kv.close()
  const disk = new NodeDisk(dataFolder)
  await writeLogBase(disk, base)
  const { logger } = openLogger({ level: 'warn', file: undefined, fields: {} })
  const meta = await MetaStore.open(disk, { create: false }, logger)
  await meta.save({ term: base.term, votedFor: 0 })
  await meta.close()
}

/** Each queue is empty and keeps its newest page, as after retention. */
function createAgedTopic(state: MachineState, topic: TopicSpec, boundary: number): void {
  createTopic(state, { type: 'createTopic', ...topic })
  for (const queue of state.topics.named(topic.name)?.queueList ?? []) {
    queue.nextOffset = queueOffset(boundary - QUEUE_PAGE_POINTERS)
    while (queue.nextOffset < boundary - OFFSETS_BELOW) queue.append(state.rows, 0, 1, 0)
    queue.minOffset = queue.nextOffset
  }
}
