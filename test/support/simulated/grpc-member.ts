/** The messaging service of a member with the gRPC front end, on the ports that a test supplies. */
import { Proxy } from '../../../src/frontends/grpc/proxy.ts'
import { Messaging, type MessagingOptions } from '../../../src/messaging/service.ts'
import { ChangeSignal } from '../../../src/routing/change-signal.ts'
import type { LeaderPlace, Leadership } from '../../../src/routing/cluster.ts'
import type { Method } from '../../../src/rpc/service.ts'
import { QuietLogger } from './manual-clock.ts'
import { testCalls } from './test-calls.ts'

export type GrpcMemberOptions = Pick<MessagingOptions, 'context'> & Partial<MessagingOptions>

export interface GrpcMember {
  readonly messaging: Messaging
  readonly proxy: Proxy
}

export const ADVERTISED = { scheme: 3, addresses: [{ host: 'mq.example', port: 8081 }] }

/** By default, the member leads a group of one. */
export function grpcMember(options: GrpcMemberOptions): GrpcMember {
  const { context, access } = options
  const { view, clock, storeHost, brokerName: group } = context
  const { calls = testCalls({ group, clock }) } = options
  const messaging = new Messaging({
    schedule: queueMicrotask,
    leadership: fixedLeadership('here'),
    logger: new QuietLogger(),
    ...options,
    calls,
  })
  const advertised = () => ADVERTISED
  return {
    messaging,
    proxy: new Proxy({ messaging, view, clock, memberId: 1, storeHost, advertised, access }),
  }
}

/** A follower, whose calls reach a leader with the same options as bytes. */
export function grpcFollower(options: GrpcMemberOptions): GrpcMember {
  const { clock, brokerName: group } = options.context
  const atLeader = testCalls({ group, clock })
  grpcMember({ ...options, calls: atLeader })
  const calls = testCalls({ group, clock, id: 2, leader: () => 1, route: () => atLeader })
  return grpcMember({ ...options, calls, leadership: fixedLeadership('elsewhere') })
}

export function fixedLeadership(place: LeaderPlace): Leadership {
  return { leaderPlace: () => place, leaderChange: (signal) => new ChangeSignal().next(signal) }
}

export function methodOf({ proxy }: Pick<GrpcMember, 'proxy'>, name: string): Method {
  const method = proxy.methods.find(({ path }) => path.endsWith(`/${name}`))
  if (method === undefined) throw new Error(`MessagingService has no method ${name}`)
  return method
}
