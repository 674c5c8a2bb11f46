/** What `apply` does with a receipt whose invisible time has ended, and when an expired last attempt is due. */
import { expect, test } from 'vitest'
import { millis, queueOffset } from '../../../../../src/base/brand.ts'
import { LAST_ATTEMPT_GRACE_MS } from '../../../../../src/base/limits.ts'
import { claimKeyOf, keyWithGrace } from '../../../../../src/broker/consume/receive/claim-keys.ts'
import type { Receipt } from '../../../../../src/broker/machine/commands.ts'
import { hasGraceMark } from '../../../../../src/broker/machine/consume/dead-letters/last-attempt-grace.ts'
import { LATE_RECEIPTS_LEVEL } from '../../../../../src/broker/machine/levels.ts'
import { OrderScene, textsOf } from '../../../support/order-scene.ts'
import type { Harness } from '../../support/harness.ts'
import { requestKey } from '../../support/messages.ts'
import { INVISIBLE_MS, receiptsOf, Scene } from '../../support/scene.ts'

const FIRST = queueOffset(0)
let requests = 70_000

function ackLate(scene: Harness, receipts: readonly Receipt[]): readonly boolean[] {
  return scene.one({ type: 'ack', request: requestKey(requests++), receipts, acceptsLate: true }).valid
}

function changeLate(scene: Harness, receipt: Receipt, ms: number): boolean {
  const change = { request: requestKey(requests++), receipt, invisibleMs: millis(ms), suspend: false }
  return scene.one({ type: 'changeInvisible', ...change, acceptsLate: true }).valid
}

function expired({ attemptsMax = 3, inRanges = false, level = LATE_RECEIPTS_LEVEL } = {}): {
  scene: Scene
  receipts: Receipt[]
} {
  const scene = new Scene({ attemptsMax })
  scene.one({ type: 'activate', level })
  scene.send(2)
  const receipts = receiptsOf(scene.claim({ inRanges, request: keyWithGrace(requestKey(1)) }))
  scene.later(INVISIBLE_MS)
  return { scene, receipts }
}

const dueOffsets = ({ machine }: Harness): number[] =>
  machine.exhausted(machine.now, 9).map(({ offset }) => offset)

test.each([false, true])(
  'a late acknowledgement ends the message, and can be repeated (ranges: %s)',
  (inRanges) => {
    const { scene, receipts } = expired({ inRanges })
    expect(scene.ack(receipts)).toEqual([false, false])
    expect(ackLate(scene, receipts)).toEqual([true, true])
    scene.restart()
    expect(ackLate(scene, receipts)).toEqual([true, true])
    expect(scene.ack(receipts)).toEqual([false, false])
    expect(scene.machine.consumer(1, 1)).toMatchObject({ inFlight: 0, committed: 2 })
  },
)

test.each([false, true])(
  'a repeat in the same command succeeds after a shortened invisible time (ranges: %s)',
  (inRanges) => {
    const scene = new Scene({ attemptsMax: 3 })
    scene.one({ type: 'activate', level: LATE_RECEIPTS_LEVEL })
    scene.send(2)
    const [first, second] = receiptsOf(scene.claim({ inRanges }))
    expect(changeLate(scene, first, 0)).toBe(true)
    expect(ackLate(scene, [first, second, first])).toEqual([true, true, true])
    expect(scene.machine.consumer(1, 1)).toMatchObject({ inFlight: 0, committed: 2 })
  },
)

test('a late receipt fails once the message was received again, also after that receiver has finished', () => {
  const { scene, receipts } = expired()
  const again = receiptsOf(scene.claim({ parts: [{ again: [FIRST] }] }))
  expect([changeLate(scene, receipts[0], 1000), ...ackLate(scene, receipts)]).toEqual([false, false, true])
  expect(scene.ack(again)).toEqual([true])
  expect(ackLate(scene, receipts)).toEqual([false, true])
})

test('a late receipt fails after a reset', () => {
  const { scene, receipts } = expired()
  scene.one({
    type: 'resetOffsets',
    request: requestKey(2),
    groupId: 1,
    queues: [{ queue: 1, offset: FIRST }],
  })
  scene.claim()
  expect([changeLate(scene, receipts[0], 1000), ...ackLate(scene, receipts)]).toEqual([false, false, false])
})

test('a late receipt fails after a purge', () => {
  const { scene, receipts } = expired()
  scene.one({ type: 'purge', queues: [{ queue: 1, minOffset: queueOffset(1) }] })
  expect([changeLate(scene, receipts[0], 1000), ...ackLate(scene, receipts)]).toEqual([false, false, true])
})

test('a late change takes the message back, so a claim that was planned meanwhile gets nothing', () => {
  const { scene, receipts } = expired()
  expect(changeLate(scene, receipts[0], 1000)).toBe(true)
  expect(scene.claim({ parts: [{ again: [FIRST] }] })).toEqual([])
  scene.later(1000)
  expect(scene.claim({ parts: [{ again: [FIRST] }] })).toMatchObject([{ attempt: 2 }])
})

test('a late receipt of a FIFO message fails once an earlier message of its lane was received again', () => {
  const scene = new OrderScene()
  scene.send('a1', 'a2')
  const [, second] = receiptsOf(scene.receive())
  scene.later(INVISIBLE_MS)
  const again = scene.receive({ max: 1, client: 2 })
  expect(changeLate(scene, second, 1000)).toBe(false)
  scene.ack(again)
  scene.restart()
  expect(ackLate(scene, [second])).toEqual([false])
  expect(textsOf(scene.receive())).toEqual(['a2'])
})

test.each([false, true])(
  'an expired last attempt is due after its grace, also after a restart (ranges: %s)',
  (inRanges) => {
    const { scene, receipts } = expired({ attemptsMax: 1, inRanges })
    scene.restart()
    expect(scene.machine.nextDeadline(scene.machine.now)).toBe(scene.machine.now + LAST_ATTEMPT_GRACE_MS)
    scene.later(LAST_ATTEMPT_GRACE_MS - 1)
    expect([scene.machine.hasExhausted(scene.machine.now), dueOffsets(scene)]).toEqual([false, []])
    expect(ackLate(scene, [receipts[0]])).toEqual([true])
    scene.later(1)
    expect([scene.machine.hasExhausted(scene.machine.now), dueOffsets(scene)]).toEqual([true, [1]])
  },
)

test('a last attempt has no grace if it is given up, or below level 18', () => {
  const { scene, receipts } = expired({ attemptsMax: 1 })
  expect(changeLate(scene, receipts[1], 0)).toBe(true)
  expect(dueOffsets(scene)).toEqual([1])
  expect(dueOffsets(expired({ attemptsMax: 1, level: LATE_RECEIPTS_LEVEL - 1 }).scene)).toEqual([0, 1])
})

test('a receive keeps its grace when its first key is used up', () => {
  const scene = new Scene()
  const [marked, plain] = [keyWithGrace(requestKey(1)), requestKey(2)]
  for (const request of [marked, plain]) scene.claim({ request })
  expect(claimKeyOf(scene.machine, marked)).not.toEqual(marked)
  expect([marked, plain].map((key) => hasGraceMark(claimKeyOf(scene.machine, key)))).toEqual([true, false])
})

test('an acknowledgement that accepts late receipts also accepts a timely one', () => {
  const { scene, receipts } = expired()
  const [timely] = receiptsOf(scene.claim({ parts: [{ again: [FIRST] }] }))
  expect(ackLate(scene, [timely, receipts[1]])).toEqual([true, true])
  expect(scene.machine.consumer(1, 1)).toMatchObject({ inFlight: 0, committed: 2 })
})
