import { expect, test } from 'vitest'
import { traceAck, traceChangeInvisible } from '../../../src/broker/machine/consume/consume-trace.ts'
import { LocationHistory, type TraceEvent } from '../../../src/broker/query/trace-events.ts'
import { clientHash, requestKey } from '../machine/support/messages.ts'

test.each([
  [true, ['delivered', 'changed', 'acked']],
  [false, ['delivered']],
])(
  'a trace shows a late change and acknowledgement only if they were accepted (%s)',
  (acceptsLate, types) => {
    const events: TraceEvent[] = []
    const history = new LocationHistory(events, {
      isRedriven: false,
      expiresAtMs: 0,
      groupsOfLinks: undefined,
    })
    const at = (stampMs: number) => ({
      isAt: () => true,
      add: (step) => history.replay({ ...step, stampMs, setBackMs: 0, pausedMs: 0 }),
    })
    const receipt = { groupId: 1, queue: 1, offset: 0, attempt: 1, deadline: 1000 }
    at(0).add({
      type: 'claimed',
      groupId: 1,
      request: requestKey(1),
      client: clientHash(1),
      invisibleMs: 1000,
      isNew: true,
    })
    traceChangeInvisible({ receipt, invisibleMs: 1000, acceptsLate }, at(2000))
    traceAck({ receipts: [receipt], acceptsLate }, at(4000))
    expect(events.map(({ type }) => type)).toEqual(types)
  },
)

test('a trace omits an early claim that was refused', () => {
  const events: TraceEvent[] = []
  const history = new LocationHistory(events, { isRedriven: false, expiresAtMs: 0, groupsOfLinks: undefined })
  const claim = (stampMs: number, groupId: number): void => {
    const receiver = { request: requestKey(stampMs), client: clientHash(1), invisibleMs: 1000 }
    history.replay({
      type: 'claimed',
      groupId,
      ...receiver,
      isNew: true,
      stampMs,
      setBackMs: 0,
      pausedMs: 0,
      order: 0,
    })
  }
  claim(1, 1)
  claim(2, 2)
  claim(3, 1)
  history.retractRefused((groupId) => groupId === 2)
  expect(events).toMatchObject([{ type: 'delivered', groupId: 1, atMs: 3, attempt: 1 }])
})
