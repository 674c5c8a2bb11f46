/** The handlers of membership administration, which `dledger.v1.Members` and `dledger.v1.Ledger` both offer. */
import type { MemberAdmin } from '../admin/member-admin.ts'
import { nodeId } from '../base/brand.ts'
import { BrokerError } from '../base/errors.ts'
import type { MembersCalls } from '../rpc/generated/members-types.ts'
import type { TypedHandlers } from '../rpc/typed-service.ts'

export function membersHandlers(
  members: MemberAdmin,
): Omit<TypedHandlers<MembersCalls>, 'Promote' | 'SwitchSite'> {
  return {
    List: async () => members.list(),
    Add: async (_context, { id, peerEndpoint, clientEndpoint, listens, site, standby }) => {
      await members.add({
        id: nodeId(id),
        peer: peerEndpoint,
        client: clientEndpoint,
        listens,
        replaces: 0,
        site,
        standby,
      })
      return {}
    },
    Replace: async (_context, { oldId, id, peerEndpoint, clientEndpoint }) => {
      if (oldId === 0) throw new BrokerError('BAD_REQUEST', 'specify the member to replace')
      const replaces = nodeId(oldId)
      const addresses = { id: nodeId(id), peer: peerEndpoint, client: clientEndpoint }
      await members.add({ ...addresses, listens: false, replaces })
      return {}
    },
    Update: async (_context, { id, peerEndpoint, clientEndpoint, site }) => {
      await members.update({ id: nodeId(id), peer: peerEndpoint, client: clientEndpoint, site })
      return {}
    },
    Remove: async (_context, { id }) => {
      await members.remove(id)
      return {}
    },
    Transfer: async (_context, { to }) => {
      await members.transfer(to)
      return {}
    },
  }
}
