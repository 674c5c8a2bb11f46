import { expect, test } from 'vitest'
import { fifoMessage, joinAs, keyOf, place, placement } from '../support/cluster.ts'
import { LiteScene } from '../support/lite-scene.ts'
import { delayedMessage, sendOf, storedMessage } from '../support/messages.ts'
import { Scene } from '../support/scene.ts'

const [STAYS, LEAVES] = [keyOf('a', 'ab'), keyOf('b', 'ab')]
const SENT = { type: 'sent' }
const FENCED = { code: 'WRONG_BROKER_GROUP' }

function mixed(own: string): Scene {
  const scene = new Scene({ messageType: 127 })
  scene.apply([joinAs(own), place('orders', placement(1, 'a'))])
  return scene
}

test('a fence stops a moving key from the next command on, and no other message', () => {
  const replies = mixed('a').apply([
    sendOf(1, [fifoMessage(1, LEAVES)]),
    place('orders', placement(2, 'a', 'ab')),
    sendOf(1, [fifoMessage(2, LEAVES)]),
    sendOf(1, [fifoMessage(3, STAYS), storedMessage(4), delayedMessage(5, 1)]),
  ])
  const moving = {
    ...FENCED,
    message: 'this message group of topic orders is moving from broker group a to b',
  }
  expect(replies).toMatchObject([SENT, {}, moving, SENT])
})

test('the new owner takes a key only after the commit', () => {
  const scene = mixed('b')
  const replies = [placement(1, 'a'), placement(2, 'a', 'ab'), placement(3, 'ab')].map(
    (value) => scene.apply([place('orders', value), sendOf(1, [fifoMessage(1, LEAVES)])])[1],
  )
  expect(replies).toMatchObject([FENCED, FENCED, SENT])
})

test('one fenced message refuses its whole batch', () => {
  const scene = mixed('a')
  scene.one(place('orders', placement(2, 'ab')))
  expect(
    scene.one(sendOf(1, [storedMessage(1), fifoMessage(2, STAYS), fifoMessage(3, LEAVES)])),
  ).toMatchObject(FENCED)
  expect(scene.machine.queue(1)?.nextOffset).toBe(0)
})

test.each([place('orders', placement(2, 'a', 'b')), joinAs('a', 'draining')])(
  'a repeated send gets its first result after $type',
  (fence) => {
    const send = sendOf(1, [fifoMessage(1, LEAVES)])
    expect(mixed('a').apply([send, fence, send])[2]).toMatchObject({
      messages: [{ offset: 0, repeated: true }],
    })
  },
)

test('a draining group refuses every message type until it is active again', () => {
  const scene = mixed('a')
  const half = storedMessage(4, 'half', { messageType: 4, value: 0 })
  const sends = [storedMessage(1), fifoMessage(2, STAYS), delayedMessage(3, scene.nowMs + 9), half].map(
    (one) => sendOf(1, [one]),
  )
  scene.one(joinAs('a', 'draining'))
  scene.restart()
  expect(scene.apply(sends)).toMatchObject([FENCED, FENCED, FENCED, FENCED])
  scene.one(joinAs('a'))
  expect(scene.apply(sends)).toMatchObject([SENT, SENT, SENT, SENT])
})

test('a lite topic is fenced by its name', () => {
  const scene = new LiteScene()
  scene.open([STAYS, LEAVES])
  scene.apply([joinAs('a'), place('parent', placement(1, 'ab'))])
  expect([scene.send(STAYS, 1), scene.send(LEAVES, 1)]).toMatchObject([SENT, FENCED])
})
