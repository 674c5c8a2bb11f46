import { expect, test } from 'vitest'
import { CLAIMS_PER_CONNECTION_MAX, TAKE_COUNT_MAX } from '../../../../src/base/amqp/amqp-limits.ts'
import type { GrantPart } from '../../../../src/broker/machine/amqp/operations.ts'
import { AmqpScene, partOf, Q, sourceOf } from '../support/amqp-scene.ts'
import { sendMany } from '../support/messages.ts'

/** A link to a queue with the messages a to d. */
function queueOf(kind: string) {
  const scene = new AmqpScene()
  const connection = scene.open()
  const address =
    kind === 'queue'
      ? 'q'
      : scene.result('created', { type: 'createTemporary', connection, kind: 'queue' }).address
  scene.send(connection, ['a', 'b', 'c', 'd'], { temporary: scene.amqp.byAddress.get(address)?.id ?? 0 })
  return { scene, connection, link: scene.attach(connection, sourceOf(address)) }
}

const KINDS = ['queue', 'temporary queue']

test.each(KINDS)(
  'in a %s, passed messages stay for other links, and the rest of the range is consumed',
  (kind) => {
    const { scene, connection, link } = queueOf(kind)
    scene.changed()
    const { receipts } = scene.grant(
      link,
      partOf(scene.position(link), { end: 4, offsets: [1], passed: [0, 3] }),
    )
    expect(scene.shown(receipts)).toEqual(['b#1'])
    expect(scene.changed()).toEqual([scene.amqp.links.get(link)?.feed])
    scene.check()
    expect([...scene.position(link).claims()]).toMatchObject([
      { offset: 0, attempt: 0, connection: 0, isVisible: true },
      { offset: 1, attempt: 1, connection, isVisible: false },
      { offset: 3, attempt: 0, connection: 0, isVisible: true },
    ])
    expect(scene.position(link).hasVisible).toBe(true)
    const again = scene.grant(
      link,
      partOf(scene.position(link), { start: 0, end: 0, again: [3], expired: [0] }),
    )
    expect(scene.shown(again.receipts)).toEqual(['d#1'])
    expect([scene.position(link).hasVisible, scene.position(link).claimAt(0)]).toEqual([false, undefined])
    scene.check()
  },
)

test.each(KINDS)('in a %s, an invalid part is skipped whole', (kind) => {
  const { scene, link } = queueOf(kind)
  scene.grant(link, partOf(scene.position(link), { end: 2, offsets: [0], passed: [1] }))
  const before = [...scene.position(link).claims()]
  const invalid: Partial<GrantPart>[] = [
    { start: 1, end: 3, offsets: [2] },
    { end: 5, offsets: [2] },
    { end: 3, offsets: [3] },
    { end: 4, offsets: [3, 2] },
    { end: 4, offsets: [2], passed: [2] },
    { offsets: [2] },
    { end: 3, offsets: [2], again: [0] },
    { again: [1], expired: [1] },
    { again: [1], queue: 2 },
  ]
  for (const changes of invalid)
    expect(scene.grant(link, partOf(scene.position(link), changes))).toMatchObject({
      receipts: [],
      isExhausted: false,
    })
  expect([scene.position(link).cursor, [...scene.position(link).claims()]]).toEqual([2, before])
})

test('a claim of a connection has no deadline', () => {
  const { scene, link } = queueOf('queue')
  scene.take(link)
  scene.one({ type: 'advance' }, 30 * 24 * 3_600_000)
  scene.check()
  expect([scene.machine.nextDeadline(scene.machine.now), scene.take(link)]).toEqual([undefined, []])
})

test('a browser and a link that has ended get no messages', () => {
  const { scene, connection, link } = queueOf('queue')
  const browser = scene.attach(connection, sourceOf('q', { mode: 'browser' }))
  scene.detach(link)
  const grant = { type: 'grant', connection, parts: [], isExhausted: true } as const
  expect([scene.outcome({ ...grant, link: browser }), scene.outcome({ ...grant, link })]).toEqual([
    'invalid',
    'ended',
  ])
})

test('a grant and a connection hold a limited number of messages, and a settlement at the limit wakes the links', () => {
  const { scene, connection, link } = queueOf('queue')
  const other = scene.attach(connection, sourceOf('t'))
  scene.one(sendMany(Q, 0, CLAIMS_PER_CONNECTION_MAX))
  expect(scene.take(link, TAKE_COUNT_MAX + 1)).toEqual([])
  const held = Array.from({ length: CLAIMS_PER_CONNECTION_MAX / TAKE_COUNT_MAX }, () =>
    scene.take(link, TAKE_COUNT_MAX),
  ).flat()
  expect([held.length, scene.take(link, 1)]).toEqual([CLAIMS_PER_CONNECTION_MAX, []])
  scene.changed()
  scene.settle(connection, held.slice(0, 1), 'accept')
  expect(scene.changed()).toContain(scene.amqp.links.get(other)?.feed)
  expect(scene.take(link, 1)).toHaveLength(1)
})
