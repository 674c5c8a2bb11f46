import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { restHandler } from '../../../src/frontends/http/handler.ts'
import {
  RECEIVE_WEIGHT,
  StartGate,
  STARTS_PER_TURN_MAX,
  UNSTARTED_REQUESTS_MAX,
} from '../../../src/frontends/http/start-gate.ts'
import { RequestMeter } from '../../../src/observe/request-meter.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

test("a request does not wait behind another user's burst", async () => {
  const handle = restHandler([], new RequestMeter(), new ManualClock())
  const answered: string[] = []
  const request = async (user: string): Promise<void> => {
    const headers = { authorization: `Basic ${btoa(`${user}:secret`)}` }
    const context = { isTls: true, metadata: (name: string) => headers[name] }
    await handle({ method: 'POST', target: '/v1/none', context }, Buffer.alloc(0))
    answered.push(user)
  }
  await Promise.all([...Array(3 * STARTS_PER_TURN_MAX).fill('greedy'), 'ann'].map(request))
  expect(answered.slice(0, STARTS_PER_TURN_MAX)).toContain('ann')
})

test('a user who fills the queue leaves room for another', async () => {
  const gate = new StartGate()
  const waits: Promise<void>[] = []
  expect(() => {
    while (waits.length <= UNSTARTED_REQUESTS_MAX) waits.push(gate.wait('greedy'))
  }).toThrow('waiting to start')
  await expect(gate.wait('ann')).resolves.toBeUndefined()
  await Promise.all(waits)
})

test('a turn starts fewer receives than sends', async () => {
  const handle = restHandler([], new RequestMeter(), new ManualClock())
  const request = {
    method: 'GET',
    target: '/v1/topics/t/groups/g/receive',
    context: { metadata: () => undefined },
  }
  let answered = 0
  const replies = Array.from({ length: STARTS_PER_TURN_MAX }, () =>
    handle(request, Buffer.alloc(0)).then(() => answered++),
  )
  await setImmediate()
  expect(answered).toBe(STARTS_PER_TURN_MAX / RECEIVE_WEIGHT)
  await Promise.all(replies)
})
