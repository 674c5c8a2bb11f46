/**
 * The member details in a configuration: addresses, data directory id, and a learner's intended role. They are
 * replicated in the log with the configuration (configuration-codec.ts, details).
 *
 * ```
 *  0  u16  version, 1
 *  2  u16  count of members
 *  4  u32  the highest id that ever belonged to the group: ids are never reused
 *  8       for each: u32 id, u8 goal (0 none, 1 voter), u32 the voter that it replaces (0 none),
 *          u16 length and text each: peer address, client address, data directory id
 * ```
 */
import { type NodeId, nodeId } from '../../base/brand.ts'
import { BytesError, Reader, Writer } from '../../base/bytes.ts'

const VERSION = 1

/** A member's addresses, as `host:port`. */
export interface MemberAddresses {
  readonly id: NodeId
  readonly peer: string
  readonly client: string
}

export interface MemberDetails extends MemberAddresses {
  /** The id of its data directory; empty if unknown. Only this directory is admitted under the member's id. */
  readonly folderId: string
  /** `voter`: a learner that is promoted as soon as it has caught up. */
  readonly goal: 'none' | 'voter'
  /** The voter that is removed when this learner is promoted; 0 if none. */
  readonly replaces: NodeId | 0
}

export interface GroupDetails {
  readonly highestId: NodeId
  readonly members: readonly MemberDetails[]
}

export function encodeDetails({ highestId, members }: GroupDetails): Uint8Array {
  const writer = new Writer().uint16(VERSION).uint16(members.length).uint32(highestId)
  for (const { id, goal, replaces, peer, client, folderId } of members) {
    writer
      .uint32(id)
      .uint8(goal === 'voter' ? 1 : 0)
      .uint32(replaces)
    writer.text16(peer).text16(client).text16(folderId)
  }
  return writer.done()
}

/** Throws `BytesError` for malformed bytes or a newer version. */
export function decodeDetails(bytes: Uint8Array): GroupDetails {
  const reader = new Reader(bytes)
  const version = reader.uint16()
  if (version !== VERSION)
    throw new BytesError(`unsupported member details version ${version}, expected ${VERSION}`)
  const members: MemberDetails[] = []
  const count = reader.uint16()
  const highestId = nodeId(reader.uint32())
  for (let left = count; left > 0; left--) {
    const id = nodeId(reader.uint32())
    const goal = reader.uint8() === 1 ? 'voter' : 'none'
    const replaces = nodeId(reader.uint32()) as NodeId | 0
    members.push({
      id,
      goal,
      replaces,
      peer: reader.text16(),
      client: reader.text16(),
      folderId: reader.text16(),
    })
  }
  reader.end()
  return { highestId, members }
}
