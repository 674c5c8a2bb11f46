/** `dledger.v1.Access`: the gRPC binding of user and policy administration. */
import type { AccessCalls } from '../../rpc/generated/access-types.ts'
import type { Method } from '../../rpc/service.ts'
import { typedService } from '../../rpc/typed-service.ts'
import type { AccessAdmin } from '../access/access-admin.ts'

/** The methods for the client port. */
export function accessMethods(access: AccessAdmin): readonly Method[] {
  return typedService<AccessCalls>('dledger.v1.Access', {
    CreateUser: (_context, request) => access.change({ ...request, change: 'createUser' }),
    UpdateUser: (_context, request) => access.change({ ...request, change: 'updateUser' }),
    DeleteUser: (_context, request) => access.change({ ...request, change: 'deleteUser' }),
    GetUser: (_context, { name, originsOf }) => access.getUser(name, originsOf),
    ListUsers: async () => ({ users: await access.listUsers() }),
    SetPolicy: (_context, request) => access.change({ ...request, change: 'setPolicy' }),
    DeletePolicy: (_context, request) => access.change({ ...request, change: 'deletePolicy' }),
    ListPolicies: (_context, request) => access.listPolicies(request),
  })
}
