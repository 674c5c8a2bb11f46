/**
 * The file `log/diverged`, which keeps a member out of its group because its log has entries that the group lost. It
 * applies to one cluster id, so `member recover` can continue this history as a successor.
 */
import { z } from 'zod'
import { logIndex, nodeId } from '../../base/brand.ts'
import type { Disk } from '../../base/ports.ts'
import type { Conflict } from '../../raft/index.ts'
import { readJson, replaceJson } from './json-file.ts'

const NAME = 'diverged'
const SCHEMA = z.object({
  version: z.literal(1),
  clusterId: z.string(),
  leader: z.uint32().transform(nodeId),
  index: z.int().min(0).transform(logIndex),
})

/** A damaged file counts as a conflict, because the log may be the last copy. */
export async function readConflict(disk: Disk, clusterId: string): Promise<Conflict | undefined> {
  const found = await readJson(disk, NAME, SCHEMA)
  if (found === 'damaged') return { leader: 0, index: logIndex(0) }
  if (found === 'absent' || found.clusterId !== clusterId) return undefined
  return { leader: found.leader, index: found.index }
}

export function writeConflict(disk: Disk, clusterId: string, conflict: Conflict): Promise<void> {
  return replaceJson(disk, NAME, { version: 1, clusterId, ...conflict })
}

export function divergedText({ leader, index }: Conflict): string {
  const where = leader === 0 ? '' : ` (member ${leader} differs at or before index ${index})`
  return `DATA LOSS: the group elected a leader that lacks entries of this member${where}, probably after a member was rolled back to a snapshot. This member may have the only copy of acknowledged messages, so it keeps its data and takes no part`
}
