/** The identity and the membership of one process in a group with sites, wired as in `assemble`. */
import { MemberChanges } from '../../../../src/admin/member-changes.ts'
import { assert } from '../../../../src/base/assert.ts'
import type { Broker } from '../../../../src/broker/broker.ts'
import { SITES_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { type Identity, IdentityStore } from '../../../../src/dledger/membership/identity-store.ts'
import { KnownMembers } from '../../../../src/dledger/membership/known-members.ts'
import type { MemberClock } from '../../member-clock.ts'
import type { MemberEnvironment, ServiceMember } from '../member.ts'
import { recordOf } from '../member-core.ts'
import { RAFT_TIMES } from '../settings.ts'

export async function identityOf(
  { group }: MemberEnvironment,
  { id, directory }: ServiceMember,
): Promise<Identity> {
  const identity = await IdentityStore.read(directory.disk, { group, memberId: id })
  assert(identity !== undefined, 'a member has an identity', { id })
  return identity
}

export class Membership {
  readonly identity: Identity
  readonly known: KnownMembers
  changes: MemberChanges | undefined
  readonly #world: MemberEnvironment

  constructor(world: MemberEnvironment, identity: Identity) {
    this.#world = world
    this.identity = identity
    this.known = new KnownMembers(identity.members, recordOf(world).members)
  }

  attach({ log, machine, logger }: Broker, clock: MemberClock): void {
    const ownId = this.identity.memberId
    this.changes = new MemberChanges({
      ownId,
      log,
      members: this.known,
      meet: async ({ id }) => `folder-${id}`,
      probe: async () => undefined,
      folderOf: (id) => `folder-${id}`,
      supportsSites: () => machine.level >= SITES_LEVEL,
      shortageOf: (id) =>
        this.#world.calls
          .call(ownId, id, ({ isUp }) => (isUp ? Promise.resolve(undefined) : undefined))
          .catch(() => 'does not answer'),
      silentTicks: RAFT_TIMES.electionTicksMax,
      clock,
      logger,
    })
  }
}
