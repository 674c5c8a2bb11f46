/**
 * The member details in a configuration: addresses, data directory id, and a learner's intended role. They are
 * replicated in the log with the configuration (configuration-codec.ts, details).
 *
 * ```
 *  0  u16  version: 2 if a member has a site, which needs format level 15; otherwise 1
 *  2  u16  count of members
 *  4  u32  the highest id that ever belonged to the group: ids are never reused
 *  8       for each: u32 id, u8 goal (0 none, 1 voter, 2 standby), u32 the voter that it replaces (0 none),
 *          u16 length and text each: peer address, client address, data directory id and, in version 2, site
 * ```
 */
import { type NodeId, nodeId } from '../../base/brand.ts'
import { BytesError, Reader, Writer } from '../../base/bytes.ts'

const FIRST_VERSION = 1
const SITES_VERSION = 2
/** In the order of their codes. */
const GOALS = ['none', 'voter', 'standby'] as const

/** A member's addresses, as `host:port`. */
export interface MemberAddresses {
  readonly id: NodeId
  readonly peer: string
  readonly client: string
}

export interface MemberDetails extends MemberAddresses {
  /** The id of its data directory; empty if unknown. Only this directory is admitted under the member's id. */
  readonly folderId: string
  /** `voter`: a learner that is promoted as soon as it has caught up. `standby`: a learner at another site. */
  readonly goal: (typeof GOALS)[number]
  /** Never empty. Rule: a standby has a site. */
  readonly site?: string | undefined
  /** The member that is removed when this learner has caught up; 0 if none. */
  readonly replaces: NodeId | 0
}

export interface GroupDetails {
  readonly highestId: NodeId
  readonly members: readonly MemberDetails[]
}

export function encodeDetails({ highestId, members }: GroupDetails): Uint8Array {
  const version = members.some(({ site }) => site !== undefined) ? SITES_VERSION : FIRST_VERSION
  const writer = new Writer().uint16(version).uint16(members.length).uint32(highestId)
  for (const { id, goal, replaces, peer, client, folderId, site = '' } of members) {
    writer.uint32(id).uint8(GOALS.indexOf(goal)).uint32(replaces)
    writer.text16(peer).text16(client).text16(folderId)
    if (version === SITES_VERSION) writer.text16(site)
  }
  return writer.done()
}

/** Throws `BytesError` for malformed bytes or a newer version. */
export function decodeDetails(bytes: Uint8Array): GroupDetails {
  const reader = new Reader(bytes)
  const version = reader.uint16()
  if (version !== FIRST_VERSION && version !== SITES_VERSION)
    throw new BytesError(`unsupported member details version ${version}, expected at most ${SITES_VERSION}`)
  const members: MemberDetails[] = []
  const count = reader.uint16()
  const highestId = nodeId(reader.uint32())
  for (let left = count; left > 0; left--) {
    const id = nodeId(reader.uint32())
    const goal = GOALS[reader.uint8()]
    if (goal === undefined) throw new BytesError(`member ${id} has an unknown goal`)
    const replaces = nodeId(reader.uint32()) as NodeId | 0
    const [peer, client, folderId] = [reader.text16(), reader.text16(), reader.text16()]
    const site = version === SITES_VERSION ? reader.text16() : ''
    members.push({ id, goal, replaces, peer, client, folderId, ...(site !== '' && { site }) })
  }
  reader.end()
  return { highestId, members }
}
