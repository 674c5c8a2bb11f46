/** Classic operations on a member whose state is behind. */
import { expect, test } from 'vitest'
import { AccessRefusal } from '../../../src/auth/refusal.ts'
import { NEVER_ABORTED } from '../../../src/base/signal.ts'
import { MEMBER_CLIENT } from '../../../src/messaging/caller.ts'
import { EXTEND_POP } from '../../../src/messaging/classic/pop-receipts.ts'
import { POP } from '../../../src/messaging/classic/pop.ts'
import { unchanged } from '../../../src/messaging/path/operation-call.ts'
import { world } from '../../frontends/grpc/support/facade-world.ts'
import { receiptAt } from '../../frontends/grpc/support/receive-world.ts'
import { fixedLeadership, grpcMember } from '../../support/simulated/grpc-member.ts'
import { settle } from '../../support/simulated/manual-clock.ts'

const NAMES = { topic: 'new', group: 'new' }

test('a member that does not lead yet does not call the receipt of an unknown group expired', async () => {
  const { context } = world()
  const { messaging } = grpcMember({ context, leadership: fixedLeadership('nobody') })
  messaging.serveClassic({ broker: { machine: context.view } })
  const served = messaging.leader.serve(
    EXTEND_POP,
    NAMES,
    MEMBER_CLIENT,
    { group: context.brokerName },
    unchanged,
  )
  await expect(served).rejects.toMatchObject({ code: 'NOT_LEADER', outcome: 'none' })
})

test('a pop releases the messages that it withholds because its users may be outdated', async () => {
  const { context, operations, clock } = world()
  let unready: AccessRefusal | undefined
  const access = { mode: 'enforce', checkReady: () => unready, audit: { refused: () => undefined } }
  const { messaging } = grpcMember({ context, access })
  const run = async () => {
    unready = new AccessRefusal('unavailable', 'behind')
    return { messages: [{ receipt: receiptAt(1) }] }
  }
  const call = { namespace: '', requestBytes: 0, deadlineMono: clock.mono() + 9_000, signal: NEVER_ABORTED }
  const caller = { ...MEMBER_CLIENT, ...call, identity: { isSuper: true } }
  await expect(messaging.call({ ...POP, run }, caller, NAMES, unchanged)).rejects.toThrow('behind')
  await settle()
  expect(operations.releases).toEqual([[receiptAt(1)]])
})
