/** `dledger.v1.Members`: the gRPC binding of membership administration. */
import { membersHandlers } from '../../core/members-handlers.ts'
import type { MembersCalls } from '../../rpc/generated/members-types.ts'
import type { Method } from '../../rpc/service.ts'
import { typedService } from '../../rpc/typed-service.ts'
import type { MemberAdmin } from '../member-admin.ts'

/** The methods for the client port. */
export function membersMethods(members: MemberAdmin): readonly Method[] {
  return typedService<MembersCalls>('dledger.v1.Members', membersHandlers(members))
}
