/** The shares of the limits of lite topics. The limits are reached by padding the totals. */
import { describe, expect, test } from 'vitest'
import { OWNER_HELD_PER_FREE } from '../../../../src/base/access/fair-share.ts'
import { LITE_POSITIONS_MAX, LITE_SUBSCRIBED_MAX, LITE_TOPICS_MAX } from '../../../../src/base/limits.ts'
import { MESSAGE_TYPE_LITE } from '../../../../src/broker/machine/index.ts'
import { OWNER_SHARES_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { LiteScene } from '../support/lite-scene.ts'

const HELD = Array.from({ length: 2 * OWNER_HELD_PER_FREE }, (_, at) => `held${at}`)
const DONE = { type: 'done' }

describe.each([
  [OWNER_SHARES_LEVEL - 1, 'may take', 'done'],
  [OWNER_SHARES_LEVEL, 'must leave', 'refused'],
])('at level %i a large owner %s', (level, _verb, type) => {
  function start(): LiteScene {
    const scene = new LiteScene()
    scene.one({ type: 'activate', level })
    scene.open([...HELD, 'spare'])
    return scene
  }

  test('the last lite topics', () => {
    const scene = start()
    scene.one({ type: 'createTopic', name: 'small', messageType: MESSAGE_TYPE_LITE, queueCount: 1 })
    const all: Map<number, unknown> = scene.machine['state'].lite.byQueue
    for (let queue = -1; all.size < LITE_TOPICS_MAX - 2; queue--) all.set(queue, undefined)
    expect(scene.open(['new']).type).toBe(type)
    expect(scene.one({ type: 'openLite', topicId: 2, names: ['new'] })).toEqual(DONE)
    expect(scene.open(HELD)).toEqual(DONE)
  })

  test.each([
    ['subscriptions', { subscribed: LITE_SUBSCRIBED_MAX - 2 }],
    ['positions', { positions: LITE_POSITIONS_MAX - 2 }],
  ])('the last %s', (_what, totals) => {
    const scene = start()
    scene.one({ type: 'contact', group: 'small', topicId: 1, timeOffsets: [] })
    scene.sync(1, 'add', HELD)
    Object.assign(scene.machine['state'].lite, totals)
    expect(scene.sync(2, 'add', ['spare']).type).toBe(type)
    expect(scene.sync(3, 'add', ['spare'], { groupId: 2 })).toEqual(DONE)
    expect(scene.sync(1, 'replace', HELD)).toEqual(DONE)
  })
})
