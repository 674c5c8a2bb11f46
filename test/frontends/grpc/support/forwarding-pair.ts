/** An entry member that forwards every call to one leader, in its own broker group or in another. */
import type { AccessControl } from '../../../../src/auth/access-control.ts'
import type { Calls } from '../../../../src/routing/calls/calls.ts'
import type { CallerIdentity } from '../../../../src/routing/groups/api.ts'
import type { CallContext } from '../../../../src/rpc/service.ts'
import {
  type GrpcMember,
  type GrpcMemberOptions,
  grpcMember,
  fixedLeadership,
  methodOf,
} from '../../../support/simulated/grpc-member.ts'
import { testCalls } from '../../../support/simulated/test-calls.ts'

export interface PairOptions {
  readonly leader: GrpcMemberOptions
  readonly isOtherGroup: boolean
  /** That of the entry member. */
  readonly access?: AccessControl
}

export class ForwardingPair {
  /** The names of the calls that the entry member has made. */
  readonly sent: string[] = []
  readonly entry: GrpcMember

  constructor({ leader, isOtherGroup, access }: PairOptions) {
    const { clock, brokerName } = leader.context
    const atLeader = testCalls({ group: brokerName, clock })
    grpcMember({ ...leader, calls: atLeader })
    const ownGroup = isOtherGroup ? 'entry' : brokerName
    const link = testCalls({
      group: ownGroup,
      clock,
      id: 2,
      leader: () => 1,
      route: () => atLeader,
    })
    const forward: Calls['forward'] = (call, ...rest) => {
      this.sent.push(call.name)
      return link.forward(call, ...rest)
    }
    // It knows no topic, so it answers no route itself.
    const view = {
      topic: () => undefined,
      group: () => undefined,
    }
    const callerOf = (identity?: CallerIdentity) => ({ user: '', address: '', proof: '', ...identity })
    this.entry = grpcMember({
      context: { view, clock, brokerName: ownGroup },
      leadership: fixedLeadership('elsewhere'),
      calls: { serve: () => undefined, forward },
      groups: {
        links: { ownGroup, callerOf, directory: { groups: new Map() } },
        routes: { onChange: () => undefined },
      },
      access,
    })
    const { forwarding } = this.entry.messaging
    const forwardTo = forwarding.forward.bind(forwarding)
    forwarding.forward = (_chosen, ...rest) => forwardTo(brokerName, ...rest)
  }
}

/** The response messages of a unary or server-streaming method. */
export async function responsesOf(
  member: GrpcMember,
  name: string,
  context: CallContext,
  request: Buffer,
): Promise<readonly Uint8Array[]> {
  const reply = await methodOf(member, name).handle(context, request)
  return reply instanceof Uint8Array ? [reply] : reply.items
}
