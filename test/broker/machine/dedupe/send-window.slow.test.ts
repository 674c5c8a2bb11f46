import { expect, test } from 'vitest'
import type { Millis, QueueOffset } from '../../../../src/base/brand.ts'
import { viewOf } from '../../../../src/base/bytes.ts'
import { DEDUPE_MS } from '../../../../src/base/limits.ts'
import { Fingerprints } from '../../../../src/broker/machine/dedupe/fingerprints.ts'
import { keyAt, MessageKey } from '../../../../src/broker/machine/dedupe/message-key.ts'
import { SendWindow } from '../../../../src/broker/machine/dedupe/send-window.ts'
import { LEADER_DEDUPE_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { RowTracker } from '../../../../src/broker/machine/rows/rows.ts'
import { TABLE_DEDUPE, TABLE_SEND_PAGE } from '../../../../src/broker/machine/rows/tables.ts'
import { loadAny } from '../support/harness.ts'
import { storedMessage } from '../support/messages.ts'
import { Scene } from '../support/scene.ts'

function sceneWith(messages: number): Scene {
  const scene = new Scene()
  scene.one({ type: 'activate', level: LEADER_DEDUPE_LEVEL })
  scene.send(messages)
  return scene
}

function rowsOf(scene: Scene, table: number) {
  scene.drain()
  return [...scene.table.values()].filter(({ key }) => key[1] === table)
}

test('a slot keeps the largest keys and results whole', () => {
  const window = new SendWindow(new RowTracker(), 128)
  const key = new MessageKey(2 ** 32 - 1, 2 ** 31, 2 ** 32 - 2, 2 ** 32 - 3, 2 ** 32 - 4)
  const big = Number.MAX_SAFE_INTEGER
  const unqueued = { queueId: 0, offset: 0 as QueueOffset, repeated: true }
  const results = [
    { queueId: 2 ** 32 - 1, offset: big as QueueOffset, repeated: true },
    { ...unqueued, transaction: big as never },
    { ...unqueued, timer: { id: big, dueMs: (2 ** 48) as Millis } },
  ]
  results.forEach((sent, at) => window.add(key, sent, big, (at * 2 ** 40) as Millis))
  expect(window.slotsInMemory(0)).toEqual(
    results.map((sent, at) => ({ key, sent, stampMs: at * 2 ** 40, position: at === 2 ? big : 0 })),
  )
})

test('a full page leaves memory when it is drained, and the tables when it has expired', () => {
  const scene = sceneWith(300)
  const inMemory = (): unknown[] => [0, 1, 2].map((page) => scene.machine.sendSlotsInMemory(page)?.length)
  expect(inMemory()).toEqual([128, 128, 44])
  expect(rowsOf(scene, TABLE_SEND_PAGE)).toHaveLength(3)
  expect(inMemory()).toEqual([undefined, undefined, 44])
  scene.restart()
  const key = keyAt(viewOf(storedMessage(130)), 0, 1)
  scene.later(DEDUPE_MS - 1)
  expect([scene.machine.sendPagesOf(key), scene.machine.dedupeWindow().ids]).toEqual([[1], 300])
  scene.later(1)
  expect([scene.machine.sendPagesOf(key), scene.machine.dedupeWindow().ids]).toEqual([[], 0])
  expect(rowsOf(scene, TABLE_SEND_PAGE)).toHaveLength(1)
  expect(scene.tableDigest()).toBe(scene.digest)
})

test('the digest does not depend on when pages are drained', () => {
  const [drained, other] = [sceneWith(1), sceneWith(1)]
  for (let round = 0; round < 12; round++) {
    for (const scene of [drained, other]) {
      scene.send(100)
      scene.later(DEDUPE_MS / 3)
    }
    drained.restart()
    if (round % 5 === 0) expect(other.digest).toBe(drained.digest)
  }
  other.restart()
  expect(other.digest).toBe(drained.digest)
})

test('a missing or changed page is found when it is loaded and when it is read', () => {
  const scene = sceneWith(300)
  const [, middle] = rowsOf(scene, TABLE_SEND_PAGE)
  if (middle?.value == null) throw new Error('there are three pages')
  const others = [...scene.table.values()].filter((row) => row !== middle)
  expect(loadAny(others).problems).toContain('the send window has missing or extra pages')
  expect(scene.machine.audit.check(middle.key, middle.value)).toBe('intact')
  for (const at of [1, 9, 12, 22, middle.value.length - 1]) {
    const value = middle.value.map((byte, index) => (index === at ? byte ^ 0x81 : byte))
    expect(loadAny([...others, { key: middle.key, value }]).problems).not.toEqual([])
    expect(scene.machine.audit.check(middle.key, value)).toBe('mismatch')
  }
})

test('the window of the earlier levels is freed when its last message has expired', () => {
  const scene = new Scene()
  scene.send(200)
  scene.one({ type: 'activate', level: LEADER_DEDUPE_LEVEL })
  scene.later(DEDUPE_MS - 1)
  expect(rowsOf(scene, TABLE_DEDUPE)).toHaveLength(2)
  scene.later(1)
  expect(rowsOf(scene, TABLE_DEDUPE)).toEqual([])
  expect(scene.machine.memory.dedupe.ring.allocatedBytes).toBe(0)
  expect(scene.reload().digests()).toEqual(scene.machine.digests())
})

test('fingerprints find every retained key and no other, in 12 bytes each, while page numbers wrap', () => {
  const [perPage, pagesMax] = [128, 2048]
  const pages = { first: 2 ** 32 - 3000, count: 0 }
  const fingerprints = new Fingerprints(pages)
  // One id with many bodies: the keys differ in one word only.
  const keyOf = (page: number, slot: number): MessageKey => new MessageKey(1, 2, page * perPage + slot, 9, 1)
  let wrong = 0
  for (let added = 0; added < 2 * pagesMax; added++) {
    const page = pages.first + pages.count++
    for (let slot = 0; slot < perPage; slot++) {
      wrong += fingerprints.pagesOf(keyOf(page, slot)).length
      fingerprints.add(keyOf(page, slot), page)
    }
    if (pages.count <= pagesMax) continue
    pages.first++
    pages.count--
    fingerprints.sweep(1)
    wrong += fingerprints.pagesOf(keyOf(pages.first - 1, 0)).length
    if (fingerprints.pagesOf(keyOf(pages.first, added % perPage)).join() !== `${pages.first}`) wrong++
  }
  expect(wrong).toBe(0)
  // The entries of up to 512 dropped pages await their sweep, and each partition has 8 spare entries.
  expect(fingerprints.allocatedBytes).toBeLessThan(12 * ((pagesMax + 512) * perPage + 8 * 1024))
  Object.assign(pages, { first: pages.first + pagesMax, count: 0 })
  fingerprints.sweep(pagesMax)
  expect(fingerprints.allocatedBytes).toBe(0)
})

test('fingerprints find buffered keys while filters are replaced, and a former leader frees its filters', () => {
  const pages = { first: 0, count: 1 }
  const [leader, follower] = [new Fingerprints(pages), new Fingerprints(pages)]
  const keyOf = (id: number): MessageKey => new MessageKey(id, 2, 3, 9, 1)
  let missed = 0
  for (let id = 0; id < 160_000; id++) {
    for (const member of [leader, follower]) member.add(keyOf(id), 0)
    if (id >= 80_000 || id % 7 !== 0) continue
    for (const known of [id, id >>> 1]) if (leader.pagesOf(keyOf(known)).length !== 1) missed++
  }
  expect(missed).toBe(0)
  expect(leader.allocatedBytes).toBeLessThan(1.05 * follower.allocatedBytes)
})
