import { expect, test } from 'vitest'
import { logPosition, queueOffset } from '../../../../src/base/brand.ts'
import { QUEUE_PAGE_POINTERS } from '../../../../src/base/limits.ts'
import { Prng } from '../../../../src/base/prng.ts'
import type { Command } from '../../../../src/broker/machine/commands.ts'
import { MERGE_MOVED_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { pageOf } from '../../../../src/broker/machine/queue/consume-queue.ts'
import { INVISIBLE_MS, Scene, type SceneOptions } from '../support/scene.ts'

function start(options: SceneOptions = {}): Scene {
  const scene = new Scene({ dedupeIdsMax: 1 << 12, requestsMax: 1 << 10, ...options })
  scene.one({ type: 'activate', level: MERGE_MOVED_LEVEL })
  scene.send(2 * QUEUE_PAGE_POINTERS + 100)
  return scene
}

function move(scene: Scene, at: number): Command {
  const offset = queueOffset(at)
  const pointer = scene.pointer(1, offset)
  return {
    type: 'moveUp',
    items: [{ queue: 1, offset, position: pointer.position, stored: scene.bytesAt(pointer) }],
  }
}

function merge({ machine, table }: Scene, at: number): Command {
  const key = Buffer.from(machine.pageKey(1, queueOffset(at))).toString('hex')
  const row = machine.pageInMemory(1, queueOffset(at)) ?? table.get(key)?.value ?? new Uint8Array()
  return { type: 'mergeMoved', pages: [{ queue: 1, page: pageOf(at), row }] }
}

test.each([1, 2, 3])(
  'members agree on every pointer whenever they drain or restart, with seed %i',
  (seed) => {
    const random = new Prng(seed)
    const [leader, follower] = [start(), start()]
    const apply = (command: Command): void => expect(follower.one(command)).toEqual(leader.one(command))
    const positions = new Map<number, number>()
    let stale = merge(leader, 0)
    for (let step = 0; step < 100; step++) {
      const { minOffset = 0, nextOffset = 0 } = leader.machine.queue(1) ?? {}
      const at = minOffset + random.below(step % 2 === 0 ? 2 : nextOffset - minOffset)
      apply(move(leader, at))
      positions.set(at, leader.pointer(1, queueOffset(at)).position)
      apply(stale)
      stale = merge(leader, at)
      if (random.below(4) > 0) apply(stale)
      apply({ type: 'trim', queues: [{ queue: 1, minOffset: queueOffset(minOffset + 4 * random.below(2)) }] })
      apply({ type: 'dropPages', queue: 1, endPage: 9 })
      for (const member of [leader, follower]) {
        member.send(1)
        if (random.below(4) === 0) member.drain()
        if (random.below(16) === 0) member.restart()
      }
    }
    follower.restart()
    expect([follower.digest, follower.machine.movedBytes]).toEqual([leader.digest, leader.machine.movedBytes])
    const kept = [...positions].filter(([at]) => at >= (leader.machine.queue(1)?.minOffset ?? 0))
    expect(kept.map(([at]) => [at, follower.pointer(1, queueOffset(at)).position])).toEqual(kept)
    apply({ type: 'deleteTopic', name: 'orders' })
    expect([leader.machine.movedBytes, leader.reload().movedCount]).toEqual([0, 0])
  },
)

test('a merged page keeps the original position, which orders its messages', () => {
  const scene = start()
  const entry = scene.machine.entryInMemory(1, queueOffset(5))
  scene.apply([move(scene, 5), merge(scene, 5)])
  expect([scene.machine.movedCount, scene.machine.entryInMemory(1, queueOffset(5))]).toEqual([0, entry])
})

test('a dead letter that was planned before its message moved is not taken for a loss', () => {
  const scene = start({ attemptsMax: 1 })
  const offset = queueOffset(0)
  scene.claim({ parts: [{ end: queueOffset(1) }] })
  scene.later(INVISIBLE_MS)
  const before = scene.pointer(1, offset)
  const position = logPosition(before.position + 1)
  scene.apply([move(scene, 0), merge(scene, 0), { type: 'floor', rising: position, position }])
  scene.one({ type: 'deadLetter', groupId: 1, queue: 1, items: [{ offset, ...before }] })
  expect([scene.machine.inFlightInAll, scene.machine.losses().size]).toEqual([1, 0])
})

test('a message that moves again before the deletion of its row is drained has one write of that row', () => {
  const scene = start()
  scene.one(move(scene, 5))
  scene.drain()
  scene.one(merge(scene, 5))
  scene.one(move(scene, 5))
  // The harness refuses a drain that repeats a key.
  expect(scene.reload().movedCount).toBe(1)
})

test('a merge is refused below its level, and skips a queue that is gone', () => {
  const old = new Scene({ dedupeIdsMax: 1 << 12, requestsMax: 1 << 10 })
  old.one({ type: 'activate', level: MERGE_MOVED_LEVEL - 1 })
  const command: Command = { type: 'mergeMoved', pages: [{ queue: 99, page: 0, row: new Uint8Array() }] }
  expect(old.one(command)).toMatchObject({ code: 'NOT_IMPLEMENTED' })
  old.one({ type: 'activate', level: MERGE_MOVED_LEVEL })
  expect(old.one(command)).toEqual({ type: 'done' })
})

test('a trim past a merged message takes it out of the moved bytes', () => {
  const scene = start()
  scene.apply([move(scene, 5), merge(scene, 5)])
  expect(scene.machine.movedBytes).toBeGreaterThan(0)
  scene.one({ type: 'trim', queues: [{ queue: 1, minOffset: queueOffset(6) }] })
  expect(scene.machine.movedBytes).toBe(0)
})

test('a page that is merged during a compaction counts among its copies', () => {
  const scene = start()
  scene.apply([{ type: 'compact', position: logPosition(1_000) }, move(scene, 5)])
  const before = scene.machine.copiedBytesFrom(0)
  const command = merge(scene, 5)
  scene.one(command)
  expect(scene.machine.copiedBytesFrom(0) - before).toBe(command.pages[0].row.byteLength)
})
