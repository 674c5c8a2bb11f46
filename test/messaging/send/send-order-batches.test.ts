import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { Refusal } from '../../../src/messaging/refusal.ts'
import { SendOrder } from '../../../src/messaging/send/send-order.ts'
import type { MessageSend, Stored } from '../../../src/messaging/send/send-request.ts'
import { Deadline } from '../../../src/routing/deadline.ts'
import { sendRequests } from '../../frontends/grpc/support/facade-world.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'
import { idOf, sendOf, storedOf } from './support/sends.ts'

const settled = () => new Promise((resolve) => setImmediate(resolve))

const requestOf = (...ids: readonly string[]) =>
  sendRequests.encode({ messages: ids.map((messageId) => ({ systemProperties: { messageId } })) })
const idsOf = (request: MessageSend, stored: readonly Stored[] = storedOf(request)) =>
  stored.map((one) => idOf(request, one))

/** A leader that takes one call after the other when the test says so. */
class Leader {
  readonly calls: string[][] = []
  #answer: (how: 'well' | 'refused' | 'defect' | BrokerError) => void = () => undefined

  readonly send = (request: MessageSend): Promise<Stored[]> => {
    const ids = idsOf(request)
    this.calls.push(ids)
    return new Promise((resolve, reject) => {
      this.#answer = (how) => {
        if (how === 'well') resolve(storedOf(request))
        else if (how === 'refused') reject(new Refusal(40_002, 'no'))
        else if (how === 'defect') reject(new BrokerError('INTERNAL', 'defect'))
        else reject(how)
      }
    })
  }

  async answer(how: 'well' | 'refused' | 'defect' | BrokerError = 'well'): Promise<void> {
    await settled()
    this.#answer(how)
    await settled()
  }
}

function setUp() {
  const clock = new ManualClock()
  const leader = new Leader()
  const sends = new SendOrder()
  const run = (groups: readonly string[], ids: readonly string[], ms = 1_000, isKeyed = false) => {
    const request = sendOf(requestOf(...ids), isKeyed)
    return sends.run(groups, request, new Deadline(clock, clock.mono() + ms), leader.send).then(
      (stored) => idsOf(request, stored),
      (error) => (error instanceof Refusal ? [] : Promise.reject(error)),
    )
  }
  return { clock, leader, sends, run }
}

describe('sends to one message group', () => {
  test('go together while one is under way, and each gets its own answer', async () => {
    const { leader, sends, run } = setUp()
    const all = [run(['a'], ['1']), run(['a'], ['2']), run(['a'], ['3', '4'])]
    await leader.answer()
    await leader.answer()
    expect(leader.calls).toEqual([['1'], ['2', '3', '4']])
    expect(await Promise.all(all)).toEqual([['1'], ['2'], ['3', '4']])
    expect(sends.groups).toBe(0)
  })

  test('do not go together if only some are keyed', async () => {
    const { leader, run } = setUp()
    const all = [run(['a'], ['1']), run(['a'], ['2']), run(['a'], ['3'], 1_000, true)]
    for (const _ of all) await leader.answer()
    expect(leader.calls).toEqual(await Promise.all(all))
  })

  test('are sent alone, in order, when they are refused together', async () => {
    const { leader, run } = setUp()
    const all = [run(['a'], ['1']), run(['a'], ['2']), run(['a'], ['3'])]
    await leader.answer()
    await leader.answer('refused')
    await leader.answer('refused')
    await leader.answer()
    expect(leader.calls).toEqual([['1'], ['2', '3'], ['2'], ['3']])
    expect(await Promise.all(all)).toEqual([['1'], [], ['3']])
  })

  test('are sent alone after a defect, and no later refusal says that they were not stored', async () => {
    const { leader, run } = setUp()
    const all = [run(['a'], ['1']), run(['a'], ['2']), run(['a'], ['3'])]
    const unknown = expect(all[1]).rejects.toMatchObject({ code: 'BUSY', outcome: 'unknown' })
    await leader.answer()
    await leader.answer('defect')
    await leader.answer(new BrokerError('BUSY', 'later'))
    await leader.answer()
    await unknown
    expect(leader.calls).toEqual([['1'], ['2', '3'], ['2'], ['3']])
    expect(await all[2]).toEqual(['3'])
  })

  test('are sent again in their turn when nobody knows what became of them', async () => {
    const { leader, run } = setUp()
    const all = [run(['a'], ['1']), run(['a'], ['2']), run(['a'], ['3']), run(['a'], ['4'])]
    const lost = expect(all[1]).rejects.toMatchObject({ outcome: 'unknown' })
    await leader.answer()
    await leader.answer(new BrokerError('TIMEOUT', 'no answer', { outcome: 'unknown' }))
    await leader.answer()
    await lost
    expect(leader.calls).toEqual([['1'], ['2', '3', '4'], ['3', '4']])
    expect(await Promise.all(all.slice(2))).toEqual([['3'], ['4']])
  })

  test('are sent alone when the leader does not take them together', async () => {
    const { leader, run } = setUp()
    const all = [run(['a'], ['1']), run(['a'], ['2']), run(['a'], ['3'])]
    await leader.answer()
    await leader.answer(new BrokerError('LIMIT_REACHED', 'too many transactions'))
    await leader.answer()
    await leader.answer()
    expect(leader.calls).toEqual([['1'], ['2', '3'], ['2'], ['3']])
    expect(await Promise.all(all)).toEqual([['1'], ['2'], ['3']])
  })

  test('that may be stored are never refused as if they were not', async () => {
    const { leader, run } = setUp()
    const all = [run(['a'], ['1']), run(['a'], ['2']), run(['a'], ['3']), run(['a'], ['4'])]
    const busy = new BrokerError('BUSY', 'later')
    const unknown = [1, 2, 3].map((i) => expect(all[i]).rejects.toMatchObject({ outcome: 'unknown' }))
    await leader.answer()
    await leader.answer(new BrokerError('TIMEOUT', 'no answer', { outcome: 'unknown' }))
    await leader.answer(busy)
    await leader.answer(busy)
    await leader.answer(busy)
    await Promise.all(unknown)
    expect(leader.calls).toEqual([['1'], ['2', '3', '4'], ['3', '4'], ['3'], ['4']])
  })

  test('say that they may be stored when their time is over while they are under way with others', async () => {
    const { clock, leader, run } = setUp()
    const all = [run(['a'], ['1']), run(['a'], ['2']), run(['a'], ['3'], 100), run(['a'], ['4'], 100)]
    const late = [2, 3].map((i) =>
      expect(all[i]).rejects.toMatchObject({ code: 'TIMEOUT', outcome: 'unknown' }),
    )
    await leader.answer()
    clock.advance(100)
    await Promise.all(late)
    await leader.answer()
    expect(await all[1]).toEqual(['2'])
  })
})

test('whatever is sent, the messages of each group come in the order of their calls, each once', async () => {
  const call = fc.record({
    groups: fc.constantFrom(['a'], ['a'], ['b'], ['a', 'b']),
    count: fc.integer({ min: 1, max: 3 }),
  })
  await fc.assert(
    fc.property(fc.array(call, { minLength: 1, maxLength: 20 }), async (calls) => {
      const { sends } = setUp()
      const clock = new ManualClock()
      const stored: string[] = []
      const send = async (request: MessageSend): Promise<Stored[]> => {
        await settled()
        stored.push(...idsOf(request))
        return storedOf(request)
      }
      const ids = calls.map(({ groups, count }, n) =>
        Array.from({ length: count }, (_, i) => `${groups.join('')}-${n}-${i}`),
      )
      const answers = calls.map(async ({ groups }, n) => {
        const request = sendOf(requestOf(...(ids[n] ?? [])))
        return idsOf(request, await sends.run(groups, request, new Deadline(clock, 1_000), send))
      })
      expect(await Promise.all(answers)).toEqual(ids)
      for (const group of ['a', 'b']) {
        const mine = (id: string): boolean => id.split('-')[0]?.includes(group) === true
        expect(stored.filter(mine)).toEqual(ids.flat().filter(mine))
      }
    }),
    { numRuns: 100 },
  )
})
