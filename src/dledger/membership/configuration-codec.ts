/**
 * The body of a configuration record: voters, outgoing voters, learners, and member details that are opaque to the Raft
 * core (member-details.ts).
 *
 * ```
 *  0  u16  version, 1
 *  2  u16  count of voters
 *  4  u16  count of outgoing voters, 0 unless the configuration is joint
 *  6  u16  count of learners
 *  8       u32 each: their ids, in this order
 *  .       details, to the end
 * ```
 *
 * Rule: the record's size, including its header, equals `configurationRecordBytes` in src/raft.
 */
import { type NodeId, nodeId } from '../../base/brand.ts'
import { BytesError, Reader, Writer } from '../../base/bytes.ts'
import type { Configuration } from '../../raft/types.ts'

const VERSION = 1

export function encodeConfiguration(configuration: Configuration): Uint8Array {
  const { voters, votersOutgoing, learners, details } = configuration
  const writer = new Writer().uint16(VERSION)
  writer.uint16(voters.length).uint16(votersOutgoing.length).uint16(learners.length)
  for (const id of [...voters, ...votersOutgoing, ...learners]) writer.uint32(id)
  if (details !== undefined) writer.raw(details)
  return writer.done()
}

/** Copies the details. Throws `BytesError` for malformed bytes or a newer version. */
export function decodeConfiguration(bytes: Uint8Array): Configuration {
  const reader = new Reader(bytes)
  const version = reader.uint16()
  if (version !== VERSION) {
    throw new BytesError(`unsupported configuration version ${version}, expected ${VERSION}`)
  }
  const counts = [reader.uint16(), reader.uint16(), reader.uint16()] as const
  const [voters, votersOutgoing, learners] = counts.map((count) => readIds(reader, count))
  if (voters === undefined || votersOutgoing === undefined || learners === undefined) {
    throw new BytesError('the configuration lacks a list of voters or learners')
  }
  const configuration = { voters, votersOutgoing, learners }
  return reader.left === 0
    ? configuration
    : { ...configuration, details: Uint8Array.from(reader.take(reader.left)) }
}

function readIds(reader: Reader, count: number): readonly NodeId[] {
  const ids: NodeId[] = []
  for (let left = count; left > 0; left--) ids.push(nodeId(reader.uint32()))
  return ids
}
