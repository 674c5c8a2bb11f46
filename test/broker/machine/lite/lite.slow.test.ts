import { expect, test } from 'vitest'
import type { Millis, QueueOffset } from '../../../../src/base/brand.ts'
import { LITE_EMPTY_MS, LITE_LEASE_MS, LITE_SUBSCRIPTION_QUOTA } from '../../../../src/base/limits.ts'
import { LiteScene } from '../support/lite-scene.ts'
import { clientHash, requestKey, sendOf, storedMessage } from '../support/messages.ts'

function offsets(messages: readonly { readonly offset: number }[]): number[] {
  return messages.map(({ offset }) => offset)
}

test('a lite topic has a queue of its own, which its topic does not show', () => {
  const scene = new LiteScene()
  expect(scene.open(['a', 'b', 'a'])).toEqual({ type: 'done' })
  expect(scene.queueOf('a')).not.toBe(scene.queueOf('b'))
  expect(scene.machine.topicById(1)?.queues).toEqual([1, 2])
  expect(scene.machine.liteCounts(1)).toEqual({ mine: 2, all: 2 })
  expect(scene.send('a', 2)).toMatchObject({ messages: [{ offset: 0 }, { offset: 1 }] })
  expect(scene.send('b', 1)).toMatchObject({ messages: [{ offset: 0, queueId: 64 + scene.queueOf('b') }] })
  expect(scene.machine.faults()).toEqual([])
})

test('messages of a lite topic that is not there are not stored, not even those beside them', () => {
  const scene = new LiteScene()
  scene.open(['a'])
  expect(scene.send('a', 1)).toMatchObject({ type: 'sent' })
  expect(scene.send('b', 1)).toEqual({ type: 'changedMeanwhile' })
  expect(scene.machine.queue(scene.queueOf('a'))?.nextOffset).toBe(1)
})

test('a name with the hash of another lite topic is refused, and so is a list with both', () => {
  const one = 'abaaabbbbbaabaabaaaabaabbbaababaabbbaabababaaaaaaaaaaaaaaaaaaaaa'
  const other = 'abbaaabaaaababbbbaabaabbabaaaaababaabbbbaaabaaaaaaaaaaaaaaaaaaaa'
  const scene = new LiteScene()
  expect(scene.open([one, other])).toMatchObject({ code: 'ILLEGAL_LITE_TOPIC' })
  expect(scene.machine.liteTopic(1, one)).toBeUndefined()
  expect(scene.open([one])).toEqual({ type: 'done' })
  expect(scene.open([other])).toMatchObject({ code: 'ILLEGAL_LITE_TOPIC' })
  expect(scene.machine.liteTopic(1, other)).toBeUndefined()
})

test('only a topic of type LITE has lite topics', () => {
  const scene = new LiteScene()
  scene.one({ type: 'createTopic', name: 'plain', messageType: 1, queueCount: 1 })
  expect(scene.one({ type: 'openLite', topicId: 2, names: ['a'] })).toMatchObject({ code: 'ILLEGAL_TOPIC' })
  expect(scene.one({ type: 'openLite', topicId: 9, names: ['a'] })).toMatchObject({ code: 'TOPIC_NOT_FOUND' })
})

test('a group that subscribes begins at the end, or where it says', () => {
  const scene = new LiteScene()
  scene.open(['a', 'b', 'c', 'd', 'e'])
  for (const name of ['a', 'b', 'c', 'd', 'e']) scene.send(name, 5)
  scene.sync(1, 'add', ['a'])
  scene.sync(1, 'add', ['b'], { start: { from: 'min' } })
  scene.sync(1, 'add', ['c'], { start: { from: 'tail', value: 2 } })
  scene.sync(1, 'add', ['d'], { start: { from: 'offset', value: 4 } })
  scene.sync(1, 'add', ['e'], { start: { from: 'max' } })
  expect(offsets(scene.claim(1, 'a'))).toEqual([])
  expect(offsets(scene.claim(1, 'b'))).toEqual([0, 1, 2, 3, 4])
  expect(offsets(scene.claim(1, 'c'))).toEqual([3, 4])
  expect(offsets(scene.claim(1, 'd'))).toEqual([4])
  expect(scene.machine.faults()).toEqual([])
})

test('a group keeps its place while nobody of it subscribes', () => {
  const scene = new LiteScene()
  scene.open(['a'])
  scene.sync(1, 'add', ['a'])
  scene.send('a', 2)
  scene.ack(scene.claim(1, 'a', 1))
  scene.sync(1, 'remove', ['a'])
  scene.send('a', 1)
  scene.sync(2, 'add', ['a'])
  expect(offsets(scene.claim(2, 'a'))).toEqual([1, 2])
})

test('a start that a subscriber names moves a place that is there, and ends what is in flight in it alone', () => {
  const scene = new LiteScene()
  scene.open(['a', 'b'])
  scene.sync(1, 'add', ['a', 'b'])
  scene.send('a', 3)
  scene.send('b', 1)
  const held = scene.claim(1, 'a')
  const other = scene.claim(1, 'b')
  scene.sync(2, 'add', ['a'], { start: { from: 'min' } })
  expect(scene.ack(held)).toEqual([false, false, false])
  expect(scene.ack(other)).toEqual([true])
  expect(offsets(scene.claim(2, 'a'))).toEqual([0, 1, 2])
  expect(scene.machine.faults()).toEqual([])
  scene.restart()
})

test('changes of a subscription add, remove, replace and leave', () => {
  const scene = new LiteScene()
  scene.open(['a', 'b', 'c'])
  scene.sync(1, 'add', ['a', 'b'])
  scene.sync(1, 'add', ['c'])
  expect(scene.subscribed(1)).toEqual(['a', 'b', 'c'])
  scene.sync(1, 'remove', ['b'])
  expect(scene.subscribed(1)).toEqual(['a', 'c'])
  scene.sync(1, 'replace', ['b'])
  expect(scene.subscribed(1)).toEqual(['b'])
  expect(scene.subscribed(2)).toBeUndefined()
  scene.sync(1, 'leave', [])
  expect(scene.subscribed(1)).toBeUndefined()
  expect(scene.machine.faults()).toEqual([])
})

test('a set of lite topics that is older than the last changes nothing', () => {
  const scene = new LiteScene()
  scene.open(['a', 'b'])
  scene.sync(1, 'replace', ['a'], { version: 7 })
  expect(scene.sync(1, 'replace', ['b'], { version: 6 })).toEqual({ type: 'done' })
  expect(scene.subscribed(1)).toEqual(['a'])
  scene.sync(1, 'replace', ['b'], { version: 7 })
  expect(scene.subscribed(1)).toEqual(['b'])
})

test('a repeated request does not move the place once more', () => {
  const scene = new LiteScene()
  scene.open(['a'])
  scene.send('a', 2)
  const again = { request: requestKey(1), start: { from: 'min' } } as const
  scene.sync(1, 'add', ['a'], again)
  const held = scene.claim(1, 'a')
  scene.sync(1, 'add', ['a'], again)
  expect(scene.ack(held)).toEqual([true, true])
})

test('a client reads its quota of lite topics and a little more, then it is told so', () => {
  const scene = new LiteScene()
  const names = Array.from({ length: LITE_SUBSCRIPTION_QUOTA + 301 }, (_, i) => `s${i}`)
  scene.open(names)
  expect(scene.sync(1, 'replace', names.slice(1))).toEqual({ type: 'done' })
  expect(scene.sync(1, 'add', names.slice(0, 1))).toMatchObject({ code: 'LITE_SUBSCRIPTION_QUOTA' })
  expect(scene.sync(1, 'remove', names.slice(1, 3))).toEqual({ type: 'done' })
  expect(scene.sync(1, 'add', names.slice(0, 1))).toEqual({ type: 'done' })
})

test('a topic has a bounded number of lite topics, and the one too many is told so', () => {
  const scene = new LiteScene()
  const names = Array.from({ length: 1 << 16 }, (_, i) => `s${i}`)
  expect(scene.open(names)).toEqual({ type: 'done' })
  expect(scene.open(['s1', 'one-more'])).toMatchObject({ code: 'LITE_TOPIC_QUOTA' })
  expect(scene.open(['s1'])).toEqual({ type: 'done' })
})

test('in a lite topic nothing later is handed out while something is not acked, in others it is', () => {
  const scene = new LiteScene()
  scene.open(['a', 'b'])
  scene.sync(1, 'add', ['a', 'b'])
  scene.send('a', 3)
  scene.send('b', 1)
  const first = scene.claim(1, 'a', 2)
  expect(offsets(first)).toEqual([0, 1])
  expect(offsets(scene.claim(2, 'a'))).toEqual([])
  expect(offsets(scene.claim(1, 'b'))).toEqual([0])
  expect(scene.work()).toEqual(['a', 'b'])
  scene.one({ type: 'advance' }, 30_000)
  const again = scene.claim(2, 'a')
  expect(offsets(again)).toEqual([0, 1])
  scene.ack(again)
  const last = scene.claim(1, 'a')
  expect(offsets(last)).toEqual([2])
  scene.ack(last)
  expect(scene.work()).toEqual(['b'])
  expect(scene.machine.faults()).toEqual([])
})

test('a group that reads lite topics reads no other topic, and one that reads others no lite topics', () => {
  const scene = new LiteScene()
  scene.one({ type: 'createTopic', name: 'plain', messageType: 1, queueCount: 1 })
  scene.one({ type: 'createTopic', name: 'second', messageType: 5, queueCount: 1 })
  const contact = (group: string, topicId: number) =>
    scene.one({ type: 'contact', group, topicId, timeOffsets: [] })
  expect(contact('lite', 2)).toMatchObject({ code: 'ILLEGAL_TOPIC' })
  expect(contact('lite', 3)).toMatchObject({ code: 'ILLEGAL_TOPIC' })
  expect(contact('lite', 1)).toMatchObject({ type: 'group' })
  contact('other', 2)
  expect(contact('other', 1)).toMatchObject({ code: 'ILLEGAL_GROUP' })
  expect(scene.machine.group('lite')).toMatchObject({ fifo: true, topics: [1] })
  const sync = { groupId: scene.machine.group('other')?.id ?? 0 }
  expect(scene.sync(1, 'add', [], sync)).toMatchObject({ code: 'ILLEGAL_TOPIC' })
})

test('a subscription ends when its lease is over and not before, and only if it was not renewed', () => {
  const scene = new LiteScene()
  scene.open(['a'])
  scene.sync(1, 'add', ['a'])
  const lease = { groupId: 1, client: clientHash(1), renewedAt: scene.machine.now }
  const drop = (laterMs: number) => scene.one({ type: 'dropLite', leases: [lease], queues: [] }, laterMs)
  drop(LITE_LEASE_MS - 1)
  expect(scene.subscribed(1)).toEqual(['a'])
  drop(1)
  expect(scene.subscribed(1)).toBeUndefined()
  scene.sync(1, 'add', ['a'])
  drop(LITE_LEASE_MS)
  expect(scene.subscribed(1)).toEqual(['a'])
})

test('a lite topic goes when it is empty, old enough and nobody subscribes, with the places of groups', () => {
  const scene = new LiteScene()
  scene.open(['a'])
  const queue = scene.queueOf('a')
  const drop = () => scene.one({ type: 'dropLite', leases: [], queues: [queue] })
  drop()
  expect(scene.machine.liteTopicOf(queue)).toBeDefined()
  scene.sync(1, 'add', ['a'])
  scene.one({ type: 'advance' }, LITE_EMPTY_MS)
  drop()
  expect(scene.machine.liteTopicOf(queue)).toBeDefined()
  scene.sync(1, 'leave', [])
  scene.send('a', 1)
  drop()
  expect(scene.machine.liteTopicOf(queue)).toBeDefined()
  scene.one({ type: 'trim', queues: [{ queue, minOffset: 1 as QueueOffset }] })
  drop()
  expect(scene.machine.liteTopicOf(queue)).toBeUndefined()
  expect(scene.machine.queue(queue)).toBeUndefined()
  expect(scene.machine.consumer(1, queue)).toBeUndefined()
  expect(scene.machine.faults()).toEqual([])
  scene.open(['a'])
  expect(scene.queueOf('a')).toBeGreaterThan(queue)
  scene.restart()
})

test('a client that ends leaves its lite topics and gives back what it holds', () => {
  const scene = new LiteScene()
  scene.open(['a'])
  scene.sync(1, 'add', ['a'])
  scene.send('a', 1)
  scene.claim(1, 'a')
  scene.one({ type: 'releaseClient', client: clientHash(1), groupId: null })
  expect(scene.subscribed(1)).toBeUndefined()
  scene.sync(2, 'add', ['a'])
  expect(scene.claim(2, 'a')).toMatchObject([{ offset: 0, attempt: 2 }])
})

test('a reset of one lite topic leaves what is held of another', () => {
  const scene = new LiteScene()
  scene.open(['a', 'b'])
  scene.sync(1, 'add', ['a', 'b'])
  scene.send('a', 2)
  scene.send('b', 1)
  scene.ack(scene.claim(1, 'a'))
  const held = scene.claim(1, 'b')
  const reset = (queues: readonly number[]) =>
    scene.one({
      type: 'resetOffsets',
      request: requestKey(queues.length),
      groupId: 1,
      queues: queues.map((queue) => ({ queue, offset: 0 as QueueOffset })),
    })
  expect(reset([scene.queueOf('a')])).toMatchObject({ type: 'reset' })
  // Those that the topic shows are always empty.
  expect(reset([1, 2])).toMatchObject({ type: 'reset' })
  expect(scene.ack(held)).toEqual([true])
  expect(offsets(scene.claim(1, 'a'))).toEqual([0, 1])
  expect(scene.machine.faults()).toEqual([])
})

test('what used up its attempts goes to the dead letter topic, and the lite topic goes on', () => {
  const scene = new LiteScene()
  scene.one({
    type: 'updateGroup',
    name: 'lite',
    attemptsMax: 1,
    fifo: false,
    backoff: { kind: 'default' },
  })
  scene.open(['a'])
  scene.sync(1, 'add', ['a'])
  scene.send('a', 2)
  scene.claim(1, 'a', 1)
  scene.one({ type: 'advance' }, 30_000)
  const queue = scene.queueOf('a')
  const pointer = scene.pointer(queue, 0 as QueueOffset)
  scene.one({ type: 'deadLetter', groupId: 1, queue, items: [{ offset: 0 as QueueOffset, ...pointer }] })
  expect(scene.machine.topic('%DLQ%lite')).toBeDefined()
  expect(offsets(scene.claim(1, 'a'))).toEqual([1])
})

test.each([
  ['the topic', { type: 'deleteTopic', name: 'parent' }],
  ['the group', { type: 'deleteGroup', name: 'lite' }],
  ['the reading', { type: 'leaveTopic', group: 'lite', topic: 'parent' }],
] as const)('the end of %s leaves nothing of lite topics behind', (_what, command) => {
  const scene = new LiteScene()
  scene.open(['a', 'b'])
  scene.sync(1, 'add', ['a', 'b'])
  scene.send('a', 300)
  scene.claim(1, 'a')
  expect(scene.one(command)).toEqual({ type: 'done' })
  expect(scene.subscribed(1)).toBeUndefined()
  expect(scene.machine.faults()).toEqual([])
  scene.restart()
  expect(scene.machine.liteCounts(1).all).toBe(command.type === 'deleteTopic' ? 0 : 2)
})

test('lite topics, subscriptions and places come back from the rows, with the same digest', () => {
  const scene = new LiteScene()
  scene.open(['a', 'b', 'c'])
  scene.sync(1, 'replace', ['a', 'b'], { version: 9 })
  scene.send('a', 200)
  scene.send('b', 1)
  scene.ack(scene.claim(1, 'b'))
  const held = scene.claim(1, 'a')
  const { digest } = scene
  scene.restart()
  expect(scene.digest).toBe(digest)
  expect(scene.tableDigest()).toBe(digest)
  expect(scene.subscribed(1)).toEqual(['a', 'b'])
  expect(scene.machine.liteSubscription(1, clientHash(1))).toMatchObject({ version: 9 })
  expect(scene.work()).toEqual(['a'])
  expect(scene.ack(held)).toEqual(held.map(() => true))
  expect(scene.send('b', 1)).toMatchObject({ messages: [{ offset: 1 }] })
})

test('a message without a lite topic in a topic of type LITE goes where the topic shows it', () => {
  const scene = new LiteScene()
  const reply = scene.one(sendOf(1, [storedMessage(1)]))
  expect(reply).toMatchObject({ messages: [{ queueId: 0, offset: 0 }] })
  expect((scene.nowMs as Millis) > 0).toBe(true)
})

test('deliveries that were put off do not count, once each, also after a restart', () => {
  const scene = new LiteScene()
  scene.one({ type: 'updateGroup', name: 'lite', attemptsMax: 2, fifo: false, backoff: { kind: 'default' } })
  scene.open(['a'])
  scene.sync(1, 'add', ['a'])
  scene.send('a', 1)
  for (let turn = 1; turn <= 3; turn++) {
    const [message] = scene.claim(1, 'a')
    if (message === undefined) throw new Error(`the message did not come in turn ${turn}`)
    expect(message.attempt - (message.uncounted ?? 0)).toBe(1)
    for (const request of [100 + turn, 200 + turn]) {
      const receipt = { ...message, groupId: 1 }
      const putOff = {
        type: 'changeInvisible',
        request: requestKey(request),
        receipt,
        suspend: true,
      } as const
      expect(scene.one({ ...putOff, invisibleMs: 1_000 as Millis })).toMatchObject({ valid: true })
    }
    scene.one({ type: 'advance' }, 1_000)
    scene.restart()
  }
  for (const counted of [1, 2]) {
    const [message] = scene.claim(1, 'a')
    expect((message?.attempt ?? 0) - (message?.uncounted ?? 0)).toBe(counted)
    scene.one({ type: 'advance' }, 30_000)
  }
  expect(scene.machine.hasExhausted(scene.machine.now)).toBe(true)
})

test('what is new behind messages of a lite topic wakes receivers when these are consumed, not before', () => {
  const scene = new LiteScene()
  scene.open(['a'])
  scene.sync(1, 'add', ['a'])
  scene.send('a', 2)
  const [first, second] = scene.claim(1, 'a')
  scene.send('a', 1)
  scene.machine.takeEffects()
  scene.ack(first === undefined ? [] : [first])
  expect(scene.machine.takeEffects().arrived.size).toBe(0)
  scene.ack(second === undefined ? [] : [second])
  expect([...scene.machine.takeEffects().arrived]).toEqual([1])
})

test('in an exclusive group a lite topic goes to the client that subscribed last, and the other one is to be told', () => {
  const scene = new LiteScene()
  const policy = { attemptsMax: 17, fifo: false, exclusive: true, backoff: { kind: 'default' } } as const
  scene.one({ type: 'updateGroup', name: 'lite', ...policy })
  scene.open(['a', 'b'])
  scene.sync(1, 'add', ['a', 'b'])
  scene.machine.takeEffects()
  scene.sync(2, 'add', ['a'])
  expect(scene.subscribed(1)).toEqual(['b'])
  expect(scene.subscribed(2)).toEqual(['a'])
  expect(scene.machine.takeEffects().liteTaken).toEqual([{ client: clientHash(1), liteTopic: 'a' }])
  scene.restart()
  // The first one names its whole set, in which the lite topic still is: it takes back nothing.
  scene.sync(1, 'replace', ['a', 'b'])
  expect(scene.subscribed(1)).toEqual(['b'])
  expect(scene.subscribed(2)).toEqual(['a'])
  scene.sync(2, 'leave', [])
  scene.sync(1, 'replace', ['a', 'b'])
  expect(scene.subscribed(1)).toEqual(['a', 'b'])
  expect(scene.machine.takeEffects().liteTaken).toEqual([])
  expect(scene.machine.faults()).toEqual([])
})

/** Client 1 has consumed both messages of the lite topic `a`. */
function consumedScene(attributes: object): LiteScene {
  const scene = new LiteScene()
  const policy = { attemptsMax: 17, fifo: true, backoff: { kind: 'default' } } as const
  scene.one({ type: 'updateGroup', name: 'lite', ...policy, ...attributes })
  scene.open(['a'])
  scene.sync(1, 'add', ['a'])
  scene.send('a', 2)
  scene.ack(scene.claim(1, 'a'))
  return scene
}

const TAKEOVER = { exclusive: true, liteResetOnTakeover: true }
const UNSUBSCRIBE = { liteResetOnUnsubscribe: true }

test.each([
  ['a takeover', 0, TAKEOVER, 2, 'add', null],
  ['a takeover with a start', 1, TAKEOVER, 2, 'add', { from: 'offset', value: 1 }],
  ['a takeover without the attribute', 2, { exclusive: true }, 2, 'add', null],
  ['a second subscriber of a shared group', 2, { liteResetOnTakeover: true }, 2, 'add', null],
  ['a repeated subscription of the owner', 2, TAKEOVER, 1, 'add', null],
  ['an unsubscription', 0, UNSUBSCRIBE, 1, 'remove', null],
  ['an unsubscription without the attribute', 2, TAKEOVER, 1, 'remove', null],
  ['an unsubscription of a client that has not subscribed', 2, UNSUBSCRIBE, 2, 'remove', null],
  ['a client that leaves', 2, UNSUBSCRIBE, 1, 'leave', null],
  ['a resent set without the lite topic', 2, UNSUBSCRIBE, 1, 'replace', null],
] as const)('after %s, the group continues at offset %i', (_, offset, attributes, client, action, start) => {
  const scene = consumedScene(attributes)
  scene.sync(client, action, action === 'replace' ? [] : ['a'], { start })
  scene.restart()
  expect(scene.machine.consumer(1, scene.queueOf('a'))?.cursor).toBe(offset)
  expect(scene.machine.faults()).toEqual([])
})
