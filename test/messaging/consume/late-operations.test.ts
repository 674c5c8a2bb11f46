/** The calls of our clients reach the late operations, and those of other clients do not. */
import { expect, test } from 'vitest'
import { handleText } from '../../../src/messaging/consume/handle.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import { OWN_CLIENT_HEADER } from '../../../src/rpc/own-client-headers.ts'
import { callContext, FakeCluster, v2, world } from '../../frontends/grpc/support/facade-world.ts'
import { ForwardingPair, responsesOf } from '../../frontends/grpc/support/forwarding-pair.ts'
import { fixedLeadership, type GrpcMember, grpcMember } from '../../support/simulated/grpc-member.ts'

const names = { topic: { name: 'orders' }, group: { name: 'billing' } }
const receipt = { groupId: 3, queue: 70, offset: 1, attempt: 1, deadline: 5 }
const OWN = { [OWN_CLIENT_HEADER]: '1' }

/** Acknowledges a handle, and then changes it. */
async function ackAndChange(member: GrpcMember, headers: Record<string, string>): Promise<void> {
  const entries = [{ receiptHandle: handleText({ receipt, issuer: undefined }) }]
  for (const [name, fields] of [
    ['AckMessage', { entries }],
    ['ChangeInvisibleDuration', entries[0]],
  ] as const) {
    const request = v2(`${name}Request`).encode({ ...names, ...fields })
    const [reply] = await responsesOf(member, name, callContext(3000, headers), request)
    expect(v2(`${name}Response`).decode(reply).status.code).toBe(Code.OK)
  }
}

function follower(): { member: GrpcMember; sent: string[] } {
  const { context } = world()
  const sent: string[] = []
  const forward = (call, batch, options) => {
    const leader = new FakeCluster('elsewhere')
    leader.onCall = async ({ method }, { handles, handle }) => {
      sent.push(`${options.group} ${method}`)
      return handles?.map(() => undefined) ?? handle
    }
    return leader.forward(call, batch, options)
  }
  const member = grpcMember({
    context,
    leadership: fixedLeadership('elsewhere'),
    calls: { serve: () => undefined, forward },
  })
  return { member, sent }
}

test.each([
  [OWN, 'Late'],
  [{}, ''],
])('a follower forwards calls with the headers %o', async (headers, suffix) => {
  const { member, sent } = follower()
  await ackAndChange(member, headers)
  expect(sent).toEqual([`broker-0 ackMessage${suffix}`, `broker-0 changeInvisible${suffix}`])
})

test('a repeated acknowledgement of our clients has the key of the first, so it gets the same answer', async () => {
  const { context, operations } = world()
  const { entry } = new ForwardingPair({ leader: { context }, isOtherGroup: false })
  for (const offset of [1, 1, 2]) {
    const entries = [{ receiptHandle: handleText({ receipt: { ...receipt, offset }, issuer: undefined }) }]
    const request = v2('AckMessageRequest').encode({ ...names, entries })
    await responsesOf(entry, 'AckMessage', callContext(3000, OWN), request)
  }
  const [first, repeat, other] = operations.acks.map(({ requestKey }) =>
    Buffer.from(requestKey).toString('hex'),
  )
  expect([repeat === first, other === first]).toEqual([true, false])
})

test.each([
  [OWN, true],
  [{}, false],
])('a leader accepts late receipts in calls with the headers %o: %s', async (headers, isLate) => {
  const { context, operations } = world()
  await ackAndChange(grpcMember({ context }), headers)
  expect([...operations.acks, ...operations.changes].map(({ acceptsLate }) => acceptsLate)).toEqual([
    isLate,
    isLate,
  ])
})
