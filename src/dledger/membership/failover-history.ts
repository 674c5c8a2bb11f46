/**
 * The file `failovers.json`, which records where each site failover forked the log. With it, a member of a superseded
 * cluster finds the prefix that it shares with the successor, even after retention has deleted that part there.
 */
import { z } from 'zod'
import { logIndex, nodeId, term } from '../../base/brand.ts'
import { utf8, utf8Text } from '../../base/bytes.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import type { Disk } from '../../base/ports.ts'
import { readFully } from '../../store/read-fully.ts'
import { supersedes } from './cluster-lineage.ts'

const HISTORY_PATH = 'failovers.json'
const WHOLE = z.int().min(0)
const ID = WHOLE.transform(nodeId)

/** The terms of a log's entries from `runs[0].first` to `lastIndex`. Rule: the first of these entries is committed. */
export const LOG_TERMS = z.object({
  runs: z.array(z.object({ first: WHOLE.transform(logIndex), term: WHOLE.transform(term) })).min(1),
  lastIndex: WHOLE.transform(logIndex),
})
export type LogTerms = z.output<typeof LOG_TERMS>

export const GROUP_DETAILS = z.object({
  highestId: ID,
  members: z.array(
    z.object({
      id: ID,
      peer: z.string(),
      client: z.string(),
      folderId: z.string(),
      goal: z.enum(['none', 'voter', 'standby']),
      site: z.string().min(1).optional(),
      replaces: ID.or(z.literal(0)),
    }),
  ),
})

export const FAILOVER = z.object({
  formerClusterId: z.string(),
  clusterId: z.string(),
  /** The member whose log the successor continues. */
  sourceId: ID,
  /** The source's log at the fork. */
  log: LOG_TERMS,
  /** The state at the fork needs no log below this position. */
  floor: WHOLE,
  /** The term of the successor's first entry. */
  term: WHOLE.transform(term),
  /** The successor's first configuration, in which all but the standbys vote. */
  details: GROUP_DETAILS,
})
export type Failover = z.output<typeof FAILOVER>

export const FAILOVER_HISTORY = z.object({ version: z.literal(1), failovers: z.array(FAILOVER) })

/** The failovers among `known` that led to `clusterId`, oldest first. A member knows only those that it has followed. */
export function ancestryOf(clusterId: string, known: readonly Failover[]): Failover[] {
  const last = known.find((one) => one.clusterId === clusterId && supersedes(clusterId, one.formerClusterId))
  return last === undefined ? [] : [...ancestryOf(last.formerClusterId, known), last]
}

/** The failovers that led to `clusterId`, oldest first. Safe while the member runs. Throws DATA_DAMAGED. */
export async function readFailovers(disk: Disk, clusterId: string): Promise<Failover[]> {
  if (!(await disk.list('.')).includes(HISTORY_PATH)) return []
  const file = await disk.open(HISTORY_PATH, { create: false })
  try {
    const text = utf8Text(await readFully(file, new Uint8Array(await file.size()), 0))
    const { failovers } = FAILOVER_HISTORY.parse(JSON.parse(text))
    return ancestryOf(clusterId, failovers)
  } catch (cause) {
    const message = `${HISTORY_PATH} in the data directory is unreadable; copy it from another member of the site: ${messageOf(cause)}`
    throw new BrokerError('DATA_DAMAGED', message, { cause })
  } finally {
    await file.close()
  }
}

/** Replaces the file atomically and durably. */
export async function writeFailovers(disk: Disk, failovers: readonly Failover[]): Promise<void> {
  const bytes = utf8(`${JSON.stringify({ version: 1, failovers })}\n`)
  const file = await disk.open(`${HISTORY_PATH}.new`, { create: true })
  try {
    await file.write([bytes], 0)
    await file.truncate(bytes.byteLength)
    await file.sync()
  } finally {
    await file.close()
  }
  await disk.rename(`${HISTORY_PATH}.new`, HISTORY_PATH)
  await disk.syncFolder('.')
}
