/** The methods of `dledger.v1.Members`: the membership and leadership of a broker group. */
import { onCluster } from '../../auth/permission.ts'
import type { AdminService } from '../../core/admin-method.ts'
import type { Core } from '../../core/core.ts'
import { membersHandlers } from '../../core/members-handlers.ts'
import type { MembersCalls } from '../../rpc/generated/members-types.ts'
import { transferLeadership } from '../../cluster/fan-out/leadership.ts'

const MEMBERS = { filter: null, limits: {}, target: 'group', merge: null } as const
const CHANGE = {
  ...MEMBERS,
  requires: 'superUser',
  note: 'A member receives all secrets.',
  console: 'hidden',
} as const

export function membersService({ admin }: Core): AdminService<MembersCalls> {
  const handlers = membersHandlers(admin.members)
  const member = ({ id }: { readonly id: number }): string => `Member:${id}`
  const memberAt = (request: { readonly id: number; readonly peerEndpoint: string }): string =>
    `${member(request)} at ${request.peerEndpoint}`
  return {
    name: 'dledger.v1.Members',
    methods: {
      List: {
        ...MEMBERS,
        requires: () => [onCluster('List', 'Get')],
        audit: null,
        isStatus: true,
        console: 'exposed',
        run: () => admin.members.list(),
      },
      Add: { ...CHANGE, audit: memberAt, run: (request, context) => handlers.Add(context, request) },
      Replace: {
        ...CHANGE,
        audit: (request) => `Member:${request.oldId} by ${memberAt(request)}`,
        run: (request, context) => handlers.Replace(context, request),
      },
      Update: { ...CHANGE, audit: memberAt, run: (request, context) => handlers.Update(context, request) },
      Remove: { ...CHANGE, audit: member, run: ({ id }) => admin.members.remove(id) },
      Promote: { ...CHANGE, audit: member, run: ({ id }) => admin.members.promote(id) },
      SwitchSite: {
        ...CHANGE,
        audit: ({ site, checkOnly }) => `Site:${site}${checkOnly ? ' (check only)' : ''}`,
        run: (request) => admin.members.switchSite(request),
      },
      Transfer: {
        ...MEMBERS,
        requires: () => [onCluster('Update')],
        audit: ({ to, brokerGroups }) => [member({ id: to }), ...brokerGroups].join(' of '),
        merge: transferLeadership,
        console: 'exposed',
        run: ({ to }) => admin.members.transfer(to),
      },
    },
  }
}
