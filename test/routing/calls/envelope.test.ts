/** The expected frames were written by the encoders of release c1e02927. They must never change. */
import { expect, test } from 'vitest'
import { DELETE_TOPIC, DESCRIBE_TOPIC, READ_INDEX } from '../../../src/admin/broker-calls.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { stepsAt } from '../../../src/cluster/growth/steps.ts'
import type { Calls } from '../../../src/routing/calls/calls.ts'
import { METHOD_CALL } from '../../../src/routing/groups/link-calls.ts'
import { testCalls } from '../../support/simulated/test-calls.ts'

const request = Uint8Array.of(1, 2)
const caller = { user: '(member)', address: '', proof: 'off' }
const ELSEWHERE = { group: 'b' }

test.each<[string, (calls: Calls) => Promise<unknown>, number, string]>([
  [
    'a method',
    (calls) => calls.toLeader(DELETE_TOPIC, { name: 't' }),
    2,
    '7b226d6574686f64223a2264656c657465546f706963222c2272657175657374223a7b226e616d65223a2274227d7d',
  ],
  [
    'a method without a request',
    (calls) => calls.toLeader(READ_INDEX, undefined),
    2,
    '7b226d6574686f64223a2272656164496e646578222c2272657175657374223a7b7d7d',
  ],
  [
    'a client-port method',
    (calls) => calls.toMember(METHOD_CALL, 'any', { caller, path: '/m', request }, ELSEWHERE),
    34,
    '0008286d656d62657229000000036f666600022f6d0102',
  ],
  [
    'a link call to the leader',
    (calls) => calls.toLeader(DESCRIBE_TOPIC, request, ELSEWHERE),
    35,
    '0008286d656d62657229000000036f666600400102',
  ],
  [
    'a link call to a member',
    (calls) => calls.toMember(DESCRIBE_TOPIC, 2, request),
    36,
    '0008286d656d62657229000000036f666600400102',
  ],
  [
    'a step',
    (calls) => stepsAt(calls, 'b').forget({ names: ['g'] }),
    35,
    '0008286d656d62657229000000036f666600467b2273746570223a22666f72676574222c2272657175657374223a7b226e616d6573223a5b2267225d7d7d',
  ],
])('%s has the released frame', async (_, send, kind, hex) => {
  const frames: unknown[] = []
  const calls = testCalls({
    leader: () => 2,
    route: (frame) => {
      frames.push([frame.kind, frame.body.toString('hex')])
      throw new BrokerError('BAD_REQUEST', 'recorded')
    },
  })
  await expect(send(calls)).rejects.toThrow('recorded')
  expect(frames).toEqual([[kind, hex]])
})
