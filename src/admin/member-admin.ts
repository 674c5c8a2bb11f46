/** Administration of the membership, on any member. Changes run on the leader. */
import type { NodeId } from '../base/brand.ts'
import { BrokerError } from '../base/errors.ts'
import type { MemberAddresses } from '../dledger/membership/member-details.ts'
import type { Draft } from '../rpc/draft.ts'
import type { MemberList } from '../rpc/generated/members-types.ts'
import type { AdminRouter } from '../routing/admin-router.ts'
import { type MemberFacts, peerStates } from './status/describe-member.ts'
import type { AdminCall } from '../routing/internal-calls.ts'
import type { MemberChanges, NewMember } from './member-changes.ts'

/** How these calls are named on their way to the leader. */
const PREFIX = 'members/'

export interface MemberAdminOptions {
  readonly changes: MemberChanges
  readonly atLeader: AdminRouter
  readonly facts: () => MemberFacts
}

export class MemberAdmin {
  readonly #options: MemberAdminOptions

  constructor(options: MemberAdminOptions) {
    this.#options = options
  }

  /** The leader's view of the group, or this member's when no leader answers. */
  async list(): Promise<Draft<MemberList>> {
    const facts = this.#options.facts()
    const list = await this.#groupList(facts)
    const ownTransfer = facts.broker.log.states.progress
    return ownTransfer === undefined ? list : { ...list, ownTransfer }
  }

  async #groupList(facts: MemberFacts): Promise<Draft<MemberList>> {
    if (facts.broker.log.role.leader === 0) return memberList(facts)
    try {
      const call = { method: `${PREFIX}list`, request: {} }
      return (await this.#options.atLeader.read(call)) as Draft<MemberList>
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      return memberList(facts)
    }
  }

  /** Adds a member, or replaces one. A repeat asks for the same id, so it changes nothing. */
  async add(member: NewMember): Promise<void> {
    await this.#options.atLeader.call({ method: `${PREFIX}add`, request: member })
  }

  /** Changes the addresses of a member; an empty one stays. Throws ILLEGAL_OPERATION if the leader is too old for that. */
  async update(addresses: MemberAddresses): Promise<void> {
    try {
      await this.#options.atLeader.call({ method: `${PREFIX}update`, request: addresses })
    } catch (cause) {
      if (!(cause instanceof BrokerError) || cause.code !== 'NOT_IMPLEMENTED') throw cause
      const message =
        'the leader runs a version that cannot change addresses: upgrade it, or move leadership to an upgraded member with "dledger-cli member transfer ID"'
      throw new BrokerError('ILLEGAL_OPERATION', message, { cause })
    }
  }

  async remove(id: number): Promise<void> {
    await this.#options.atLeader.call({ method: `${PREFIX}remove`, request: { id } })
  }

  /** Transfers leadership to member `to`; with 0 the leader chooses. */
  async transfer(to: number): Promise<void> {
    await this.#options.atLeader.call({ method: `${PREFIX}transfer`, request: { to } })
  }

  /** Does `run` know the call? */
  knows({ method }: AdminCall): boolean {
    return method.startsWith(PREFIX)
  }

  /** Runs a call of another member on this one, which must lead. */
  async run({ method, request }: AdminCall): Promise<unknown> {
    const { changes } = this.#options
    switch (method) {
      case `${PREFIX}list`:
        return memberList(this.#options.facts())
      case `${PREFIX}add`:
        await changes.add(request as NewMember)
        return {}
      case `${PREFIX}update`:
        await changes.update(request as MemberAddresses)
        return {}
      case `${PREFIX}remove`:
        await changes.remove((request as { readonly id: NodeId }).id)
        return {}
      case `${PREFIX}transfer`:
        await changes.transfer((request as { readonly to: NodeId | 0 }).to)
        return {}
      default:
        throw new BrokerError('NOT_IMPLEMENTED', `there is no call ${method}`)
    }
  }
}

/** The group as this member knows it. */
function memberList(facts: MemberFacts): Draft<MemberList> {
  const { members, broker, storage, config } = facts
  const { status } = broker.log
  const peers = new Map(peerStates(facts).map((peer) => [peer.id, peer]))
  return {
    clusterId: storage.identity.identity.clusterId,
    group: config.group,
    members: members.members.map(({ id, peer, client, role, goal, replaces }) => ({
      id,
      peerEndpoint: peer,
      clientEndpoint: client,
      role,
      joining: role === 'learner' && goal === 'voter',
      replaces,
      connected: id === config.id,
      refusal: '',
      needsState: status.peers.some((one) => one.peer === id && one.state === 'snapshot'),
      ...peers.get(id),
    })),
    leaderId: status.leader,
    term: status.term,
    lastIndex: status.lastIndex,
    index: status.configuration.index,
    committed: status.configuration.index <= status.commitIndex,
    nextId: members.highestId + 1,
  }
}
