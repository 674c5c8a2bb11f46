/** The options and the table of `events`. */
import { expect, test } from 'vitest'
import { eventsText, selectEvents } from '../../../src/cli/status/events-command.ts'
import type { ClusterEvent, ClusterEvents } from '../../../src/rpc/generated/monitor-types.ts'
import { codecOf } from '../../../src/rpc/protos.ts'

function event(timeMs: number, group: string): ClusterEvent {
  return { timeMs, group, members: [1, 2], type: 'peerLost', severity: 'warning', fields: {}, text: 'lost' }
}

const ALL: ClusterEvents = {
  events: [event(9_000, 'a'), event(8_000, 'b'), event(1_000, 'a')],
  truncated: false,
  terms: [],
  missing: [{ group: 'b', id: 1, error: 'down' }],
  timeMs: 10_000,
}

test('the options select by group, by age on the clock of the member, and by count', () => {
  expect(selectEvents(ALL, { brokerGroup: 'a', limit: 1 })).toMatchObject({
    events: [{ timeMs: 9_000 }],
    truncated: true,
    missing: [],
  })
  expect(selectEvents({ ...ALL, truncated: true }, { since: 2_000, limit: 5 })).toMatchObject({
    events: [{ group: 'a' }, { group: 'b' }],
    truncated: false,
  })
})

test('the JSON has the fields of the response and no others', () => {
  const codec = codecOf<ClusterEvents>('dledger.v1.ClusterEvents')
  const sent = { ...ALL, terms: [{ group: 'a', term: 1, leaderId: 1, startMs: 1, endMs: 2, cause: '' }] }
  expect(JSON.parse(JSON.stringify(codec.decode(codec.encode(sent))))).toEqual(sent)
})

test('the newest event is the last row', () => {
  expect(eventsText(ALL.events).split('\n').at(-1)).toMatch(
    /^1970-01-01T00:00:09.000Z +warning +a +1,2 +lost$/,
  )
  expect(eventsText([])).toBe('No events.')
})
