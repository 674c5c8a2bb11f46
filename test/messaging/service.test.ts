import { expect, test } from 'vitest'
import { MEMBER_CLIENT } from '../../src/messaging/caller.ts'
import { CONTACT } from '../../src/messaging/clients/client-life.ts'
import { REQUEST_BYTES_WAITING_MAX } from '../../src/base/limits.ts'
import { PortCaller } from '../../src/messaging/port-caller.ts'
import { callContext, world } from '../frontends/grpc/support/facade-world.ts'
import { grpcFollower, grpcMember } from '../support/simulated/grpc-member.ts'
import { settle } from '../support/simulated/manual-clock.ts'

test('the background calls that wait for a leader hold limited memory', async () => {
  const { context, operations } = world()
  let waiting = 0
  operations.contact = () => new Promise(() => waiting++)
  const { messaging } = grpcMember({ context })
  const options = { bytes: REQUEST_BYTES_WAITING_MAX / 2 }
  for (let i = 0; i < 3; i++) messaging.notify(CONTACT, MEMBER_CLIENT, { group: 'g', topics: [] }, options)
  await settle()
  expect(waiting).toBe(2)
})

test('a call that is not a poll completes although its caller has cancelled it', async () => {
  const { context, operations } = world()
  const { messaging } = grpcFollower({ context })
  const call = callContext(3_000)
  const caller = new PortCaller(undefined, call, 'client', 0)
  call.aborter.abort()
  await messaging.call(CONTACT, caller, { group: 'g', topics: [] }, () => undefined)
  expect(operations.contacts).toEqual([['g', [], 'client']])
})
