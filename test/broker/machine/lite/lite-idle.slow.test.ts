import { expect, test } from 'vitest'
import type { QueueOffset } from '../../../../src/base/brand.ts'
import {
  LITE_EMPTY_MS,
  LITE_IDLE_NEAR_LIMIT_MS,
  LITE_IDLE_MS,
  LITE_TOPICS_PER_TOPIC_MAX,
} from '../../../../src/base/limits.ts'
import { LiteScene } from '../support/lite-scene.ts'

test('a lite topic goes some time after its last subscriber or message, later with places', () => {
  const scene = new LiteScene()
  scene.one({ type: 'activate', level: 3 })
  scene.open(['never', 'read', 'sent'])
  const queues = ['never', 'read', 'sent'].map((name) => scene.queueOf(name))
  const left = (): number[] => {
    scene.one({ type: 'dropLite', leases: [], queues })
    return queues.filter((queue) => scene.machine.liteTopicOf(queue) !== undefined)
  }
  const [never, read, sent = 0] = queues
  scene.sync(1, 'add', ['read'])
  scene.send('sent', 1)
  scene.one({ type: 'advance' }, LITE_EMPTY_MS - 1)
  expect(left()).toEqual([never, read, sent])
  scene.one({ type: 'advance' }, 1)
  expect(left()).toEqual([read, sent])
  scene.one({ type: 'advance' }, LITE_IDLE_MS)
  scene.sync(1, 'leave', [])
  scene.one({ type: 'trim', queues: [{ queue: sent, minOffset: 1 as QueueOffset }] })
  scene.restart()
  scene.one({ type: 'advance' }, LITE_EMPTY_MS - 1)
  expect(left()).toEqual([read, sent])
  scene.one({ type: 'advance' }, 1)
  expect(left()).toEqual([read])
  scene.one({ type: 'advance' }, LITE_IDLE_MS - LITE_EMPTY_MS - 1)
  expect(left()).toEqual([read])
  scene.one({ type: 'advance' }, 1)
  expect(left()).toEqual([])
  expect(scene.machine.faults()).toEqual([])
})

function expiring(ms: number, names: readonly string[]): LiteScene {
  const scene = new LiteScene()
  scene.one({ type: 'activate', level: 4 })
  scene.expireAfter(ms)
  scene.restart()
  scene.open(names)
  return scene
}

/** The lite topics that stay when a leader tries to end all of them so much later. */
function leftAfter(scene: LiteScene, ms: number): string[] {
  const all = () => [...scene.machine.liteTopics(1)]
  scene.one({ type: 'dropLite', leases: [], queues: all().map(({ queue }) => queue) }, ms)
  return all().map(({ name }) => name)
}

test.each([60_000, 3_600_000])(
  'a restored expiration of %i ms ends what is idle, and nothing with a message or a subscriber',
  (ms) => {
    const names = ['never', 'left', 'read', 'sent', 'held']
    const scene = expiring(ms, names)
    scene.sync(1, 'add', names.slice(1))
    scene.send('sent', 1)
    scene.send('held', 1)
    scene.claim(1, 'held')
    scene.one({ type: 'trim', queues: [{ queue: scene.queueOf('held'), minOffset: 1 as QueueOffset }] })
    scene.sync(1, 'replace', ['read'])
    expect(leftAfter(scene, ms - 1)).toEqual(names)
    expect(leftAfter(scene, 1)).toEqual(['read', 'sent', 'held'])
    expect(scene.machine.faults()).toEqual([])
  },
)

test('when the expiration is taken back the usual times hold again', () => {
  const scene = expiring(60_000, ['a'])
  scene.expireAfter(0)
  expect(leftAfter(scene, LITE_EMPTY_MS - 1)).toEqual(['a'])
  expect(leftAfter(scene, 1)).toEqual([])
})

test('a long expiration keeps idle lite topics beyond a day only up to half of the room', () => {
  const half = LITE_TOPICS_PER_TOPIC_MAX / 2
  const scene = expiring(
    LITE_IDLE_MS,
    Array.from({ length: half + 3 }, (_, n) => `s${n}`),
  )
  expect(leftAfter(scene, LITE_IDLE_NEAR_LIMIT_MS)).toHaveLength(half)
})
