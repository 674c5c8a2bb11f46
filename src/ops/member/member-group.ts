/** The port through which membership changes reach a running group, and its connection to the network. */
import type { Clock } from '../../base/ports.ts'
import type { ServiceCaller } from '../../cluster/fan-out/group-client.ts'
import type { Ask } from '../../health/status/status-gather.ts'
import { openFailoverClient } from '../clients/connections.ts'
import { openStatusClient } from '../clients/status-client.ts'
import type { MemberList, MembersCalls } from '../../rpc/generated/members-types.ts'
import { RealClock } from '../../store/real-clock.ts'

const SERVICE = 'dledger.v1.Members'
/** The timeout per member. It exceeds the time that a membership change may take to commit. */
const CALL_MS = 20_000
/** Progress is optional, so the new member gets little time to report it. */
const PROGRESS_CALL_MS = 1_000

export interface MemberGroup extends Pick<Ask, 'describeMember'> {
  readonly clock: Pick<Clock, 'mono' | 'timer'>
  /** One call, on the first member that answers. */
  readonly call: ServiceCaller<MembersCalls>
  /** The list of the member at `address`, which includes the snapshot transfer that it is receiving. */
  listAt(address: string): Promise<MemberList>
}

export function openMemberGroup(addresses: readonly string[]): MemberGroup & Disposable {
  const client = openFailoverClient<MembersCalls>(addresses, SERVICE)
  return {
    clock: new RealClock(),
    call: (name, request) => client.call(name, request, { timeoutMs: CALL_MS }),
    async listAt(address) {
      using member = openFailoverClient<MembersCalls>([address], SERVICE)
      return await member.call('List', {}, { timeoutMs: PROGRESS_CALL_MS })
    },
    async describeMember(address) {
      using ask = openStatusClient()
      return await ask.describeMember(address)
    },
    [Symbol.dispose]: () => client.close(),
  }
}
