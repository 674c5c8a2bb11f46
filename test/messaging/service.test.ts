import { expect, test } from 'vitest'
import { MEMBER_CLIENT } from '../../src/messaging/caller.ts'
import { CONTACT } from '../../src/messaging/clients/client-life.ts'
import { REQUEST_BYTES_WAITING_MAX } from '../../src/base/limits.ts'
import { world } from '../frontends/grpc/support/facade-world.ts'
import { grpcMember } from '../support/grpc-member.ts'
import { settle } from '../support/manual-clock.ts'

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
