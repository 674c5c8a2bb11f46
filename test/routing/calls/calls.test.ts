import { describe, expect, test } from 'vitest'
import { z } from 'zod'
import { leaderCall, leaderRead } from '../../../src/admin/admin-call.ts'
import { nodeId } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { Aborter } from '../../../src/base/signal.ts'
import type { Call } from '../../../src/routing/calls/call.ts'
import { Calls } from '../../../src/routing/calls/calls.ts'
import { EMPTY_JSON, json, TEXT } from '../../../src/routing/calls/codecs.ts'
import { FIELDS_TO_FIELDS } from '../../../src/routing/calls/sizes.ts'
import { OPERATIONS_CALL } from '../../../src/messaging/path/batch-codec.ts'
import { CLOCK_CALL } from '../../../src/routing/replication-calls.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'
import { type Frame, leaderCalls, testCalls } from '../../support/simulated/test-calls.ts'

/** A call as a new front end would define it. */
const KICK: Call<{ readonly session: string }, string> = {
  name: 'kick',
  address: { envelope: 'link', id: 200 },
  bytesMax: { request: 'frame', reply: 'frame' },
  request: json(z.object({ session: z.string() })),
  reply: TEXT,
  target: 'leader',
  permission: 'peer',
  repeatable: false,
  timeoutMs: 1_000,
}

describe('a call that is defined outside routing', () => {
  const serve = (calls: Calls, where: string): Calls => {
    calls.serve(KICK, ({ session }, _signal, from) => `${session} from ${from.group}${from.id} at ${where}`)
    return calls
  }

  test('reaches this member, its leader and the leader of another group', async () => {
    const leaders = new Map<string, Calls>()
    const leader = serve(leaderCalls(leaders, 'a'), 'a1')
    serve(leaderCalls(leaders, 'b'), 'b1')
    const follower = testCalls({ id: 2, leader: () => 1, route: ({ group }) => leaders.get(group) })
    expect(await leader.toLeader(KICK, { session: 's' })).toBe('s from a1 at a1')
    expect(await follower.toLeader(KICK, { session: 's' })).toBe('s from a2 at a1')
    expect(await follower.toLeader(KICK, { session: 's' }, { group: 'b' })).toBe('s from a0 at b1')
  })

  test('tolerates unknown fields, and is refused if it is malformed or unknown', async () => {
    const server = serve(testCalls({ id: 2 }), 'a2')
    const client = testCalls({ route: () => server })
    const send = (text: string, call = KICK) => client.toMember({ ...call, request: TEXT }, 2, text)
    expect(await send('{"session":"s","later":1}')).toBe('s from a1 at a2')
    for (const text of ['', '{', '{"session":7}'])
      await expect(send(text)).rejects.toMatchObject({ code: 'BAD_REQUEST' })
    await expect(send('{}', { ...KICK, address: { envelope: 'link', id: 201 } })).rejects.toMatchObject({
      code: 'NOT_IMPLEMENTED',
    })
  })

  test('is not run by a member that has stopped leading', async () => {
    const deposed = serve(testCalls({ id: 2, leader: () => 3 }), 'a2')
    const sent = testCalls({ leader: () => 2, route: () => deposed }).forward(KICK, { session: 's' }, {})
    await expect(sent).rejects.toMatchObject({ code: 'NOT_LEADER', outcome: 'none' })
  })

  test.each([
    ['link', 200],
    ['link', 70],
    ['peer', 2],
    ['peer', 35],
  ] as const)('cannot take the occupied address %s %d', (envelope, id) => {
    expect(() => serve(testCalls(), '').serve({ ...KICK, address: { envelope, id } }, () => '')).toThrow(
      /address/,
    )
  })
})

describe('retries', () => {
  const CHANGE = leaderCall('change', EMPTY_JSON, TEXT, FIELDS_TO_FIELDS)
  const LOST = new BrokerError('CLOSED', 'lost', { outcome: 'unknown' })
  const DEPOSED = new BrokerError('NOT_LEADER', 'deposed')
  const MISSING = new BrokerError('TOPIC_NOT_FOUND', 'missing')

  /** The leader gives these answers in turn, and then the group has none. No change of leadership is ever announced. */
  async function ask(call: typeof CHANGE, answers: (string | BrokerError)[]): Promise<string> {
    const clock = new ManualClock()
    const calls = testCalls({
      clock,
      leader: () => (answers.length > 0 ? 2 : 0),
      route: () => {
        const answer = answers.shift() ?? ''
        if (answer instanceof Error) throw answer
        return Buffer.from(answer)
      },
    })
    const result = calls
      .toLeader(call, undefined, { settle: (error) => (error === MISSING ? 'settled' : undefined) })
      .catch(({ code, outcome }: BrokerError) => `${code} ${outcome}`)
    for (let ms = 0; ms <= 10_000; ms += 100) {
      await settle()
      clock.advance(100)
    }
    return result
  }

  test.each([
    ['is repeated on the clock alone', [DEPOSED, LOST, 'done'], 'done'],
    ['that no leader took did not happen', [DEPOSED], 'NO_LEADER none'],
    ['that was not confirmed may have happened', [LOST, DEPOSED], 'NO_LEADER unknown'],
    [
      'that is refused as busy after a lost attempt may have happened',
      [LOST, new BrokerError('BUSY', '')],
      'BUSY unknown',
    ],
    [
      'that times out after a lost attempt may have happened',
      [LOST, new BrokerError('TIMEOUT', '')],
      'TIMEOUT unknown',
    ],
    ['that met a defect is not repeated', [new BrokerError('INTERNAL', ''), 'done'], 'INTERNAL unknown'],
    ['counts as done if a lost attempt explains its refusal', [LOST, MISSING], 'settled'],
    ['is refused if no earlier attempt can explain that', [DEPOSED, MISSING], 'TOPIC_NOT_FOUND none'],
  ])('a change %s', async (_, answers, expected) => {
    expect(await ask(CHANGE, answers)).toBe(expected)
  })

  test('a call that is not repeatable is repeated only while it has had no effect', async () => {
    expect(await ask({ ...CHANGE, repeatable: false }, [DEPOSED, LOST, 'done'])).toBe('CLOSED unknown')
  })

  test('a read never has an unknown outcome', async () => {
    expect(await ask(leaderRead('read', EMPTY_JSON, TEXT, FIELDS_TO_FIELDS), [LOST])).toBe('NO_LEADER none')
  })
})

/** The calls of a member that is still recovering its log. */
function unattached(abandoned: number[] = []): Calls {
  return new Calls({
    ownGroup: 'a',
    ownId: nodeId(1),
    transport: { call: () => expect.unreachable(), abandonCalls: (_to, kind) => abandoned.push(kind) },
    boundary: { guard: (run) => run },
    clock: new ManualClock(),
  })
}

test('the calls to a former leader are abandoned, except administrative methods', () => {
  const abandoned: number[] = []
  const calls = unattached(abandoned)
  calls.serve(OPERATIONS_CALL, () => [])
  calls.serve(CLOCK_CALL, () => new ManualClock().wall())
  calls.serve(leaderCall('change', EMPTY_JSON, TEXT, FIELDS_TO_FIELDS), () => '')
  calls.abandon(nodeId(2))
  expect(abandoned).toEqual([21, 35])
})

test('a recovering member answers only the calls that are marked for it', async () => {
  const calls = unattached()
  calls.serve(OPERATIONS_CALL, () => [])
  calls.serve(CLOCK_CALL, () => new ManualClock().wall())
  const answer = (kind: number) =>
    calls.registry.answer({ group: 'a', id: 2 }, kind, new Uint8Array(0), new Aborter())
  expect(await answer(28)).toHaveLength(1)
  for (const kind of [21, 16]) await expect(answer(kind)).rejects.toMatchObject({ code: 'NO_LEADER' })
})

test('only a cancelled receive waits for its reply, whose messages must be released', async () => {
  const frames: Frame[] = []
  const route = (frame: Frame): Uint8Array => {
    frames.push(frame)
    return new Uint8Array(0)
  }
  const calls = testCalls({ leader: () => 2, route })
  for (const lingerMs of [1_000, 0]) await calls.forward(OPERATIONS_CALL, { chunks: [], lingerMs }, {})
  expect(frames.map(({ lingerMs }) => lingerMs)).toEqual([1_000, 0])
})
