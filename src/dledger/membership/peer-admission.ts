/**
 * Judges who may talk to this member, one greeting of a peer after the other, and remembers durably first: it must
 * belong to the group, or be newer than what this member knows of it, and come with the data folder that is its own.
 */
import type { NodeId } from '../../base/brand.ts'
import type { IdentityStore } from './identity-store.ts'
import type { KnownMembers } from './known-members.ts'
import {
  admit,
  type PeerGreeting,
  type PeerIdentity,
  type RememberedPeer,
  type Verdict,
} from '../peers/index.ts'

export class PeerAdmission {
  readonly #identity: IdentityStore
  readonly #own: Pick<PeerIdentity, 'folderId'>
  readonly #members: KnownMembers
  readonly #remembered = new Map<NodeId, RememberedPeer>()
  /** The folders of all that were let in, also of those that are not remembered. */
  readonly #met = new Map<NodeId, string>()
  /** The highest level of formats that each of them knew when it greeted last. */
  readonly #levels = new Map<NodeId, number>()
  /** The level that the group uses; 0 while this member does not know. */
  readonly #groupLevel: () => number
  #last: Promise<unknown> = Promise.resolve()

  constructor(
    identity: IdentityStore,
    own: Pick<PeerIdentity, 'folderId'>,
    members: KnownMembers,
    groupLevel: () => number = () => 0,
  ) {
    this.#groupLevel = groupLevel
    this.#identity = identity
    this.#own = own
    this.#members = members
    for (const [id, start] of Object.entries(identity.identity.peers)) {
      this.#remembered.set(Number(id) as NodeId, start)
      this.#met.set(Number(id) as NodeId, start.folderId)
    }
  }

  /** The data folder of a member that was ever let in here. */
  folderOf(id: NodeId): string | undefined {
    return this.#met.get(id)
  }

  /** The highest level of formats that the program of a member knows; `undefined` before it greeted. */
  levelOf(id: NodeId): number | undefined {
    return this.#levels.get(id)
  }

  /** `accepted` only after what must be remembered is durable. */
  judge(greeting: PeerGreeting): Promise<Verdict> {
    const verdict = this.#last.then(() => this.#judge(greeting))
    this.#last = verdict.catch(() => undefined)
    return verdict
  }

  async #judge(greeting: PeerGreeting): Promise<Verdict> {
    const id = greeting.fromId
    const standing = this.#members.standingOf(id)
    this.#levels.set(id, greeting.level)
    const fault = this.#faultOf(greeting, standing) ?? this.#levelFault(greeting)
    if (fault !== null) return fault
    const before = this.#remembered.get(id)
    const { verdict, remember } = admit(before, greeting, this.#own)
    if (!verdict.accepted) return verdict
    this.#met.set(id, greeting.folderId)
    // Until it belongs to the group it may come with another folder the next time.
    if (standing === 'newcomer' || remember === undefined || remember === before) return verdict
    const met = await this.#identity.meetPeer(id, remember)
    if (met.type === 'refused') return { accepted: false, reason: met.reason, folderRefused: true }
    this.#remembered.set(id, remember)
    return verdict
  }

  /** A program that does not know what stands in the log would stop at it. It may come back as a newer one. */
  #levelFault({ fromId, level }: PeerGreeting): Verdict | null {
    const used = this.#groupLevel()
    if (level >= used) return null
    const reason = `Member ${fromId} runs a program that knows formats up to level ${level}, and this group uses level ${used}: run a newer version there`
    return { accepted: false, reason, folderRefused: false }
  }

  /** What the group knows of the member, before what this one remembers of it. */
  #faultOf({ fromId: id, folderId }: PeerGreeting, standing: string): Verdict | null {
    if (standing === 'stranger') {
      return { accepted: false, reason: `Member ${id} does not belong to this group`, folderRefused: false }
    }
    if (standing === 'removed') {
      const reason = `Member ${id} was removed from this group. Stop it for good; its machine may come back as a new member under a new id with an empty data folder`
      return { accepted: false, reason, folderRefused: true }
    }
    const folder = this.#members.reach.find((member) => member.id === id)?.folderId ?? ''
    if (folder === '' || folder === folderId) return null
    const reason = `Member ${id} comes with data folder ${folderId}, but it joined the group with data folder ${folder}. Put that one back, or replace the member under a new id`
    return { accepted: false, reason, folderRefused: true }
  }
}
