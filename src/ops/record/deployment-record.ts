/**
 * What was last applied to a deployment. Every host has this record, and the operator's directory has a copy of the last one
 * that it saw. The hosts' copies are the truth; the directory's copy only shows on which revision its edits build.
 */
import { isDeepStrictEqual } from 'node:util'
import { z } from 'zod'
import { assert } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import { rootOf } from '../../dledger/membership/cluster-lineage.ts'
import { parseDeploymentYaml } from '../deployment/deployment-yaml.ts'
import { JOURNAL } from '../restore/restore-journal.ts'

/** The path of the record on each host. Only root can read it, because settings may hold secrets. */
export const RECORD_PATH = '/etc/dledger/applied.json'
/** The name of the record's copy in the operator's directory. */
export const RECORD_FILE = 'applied.json'
/** A directory that is further ahead of the hosts than this counts as unrelated. */
const HISTORY_MAX = 100

const ID = z.string().regex(/^[\w.@-]+$/)
const HOST = z.string().regex(/^[\w:][\w.:-]*$/)
const RECORD = z.object({
  version: z.literal(1),
  /** Identifies the deployment for its whole life. A restore changes the cluster ids, but not the lineage. */
  lineage: ID,
  /** Counts the changes of `file`. */
  revision: z.int().min(1),
  /** A random id for each of the latest revisions, the newest last. Two sites that cannot talk may give out the same number. */
  history: z.array(ID).min(1),
  /** Counts the changes of the record. */
  serial: z.int().min(1),
  writtenAtMs: z.int(),
  /** The text of `deployment.yaml`. */
  file: z.string(),
  /** The groups that were founded. */
  groups: z.record(z.string(), z.object({ clusterId: ID, state: z.enum(['joining', 'founded']) })),
  /** The root ids of the clusters that a restore has replaced. */
  replacedClusterIds: z.array(ID),
  /** By host and data or store directory, the mount point of the directory. */
  mounts: z.record(z.string(), z.record(z.string(), z.string())),
  unfinished: z.object({
    deploy: z.literal(true).optional(),
    /** The host to which `deploy --canary` has applied the file. */
    canary: z.string().optional(),
    /** By host, the former address that the logs may still have. */
    moves: z.record(z.string(), HOST).optional(),
    /** By group, the hosts of its voters when a deploy last found one that `file` does not list. */
    formerVoters: z.record(z.string(), z.array(HOST)).optional(),
    restore: JOURNAL.optional(),
    /** The site that is to become active. */
    failover: z.string().optional(),
    return: z.literal(true).optional(),
  }),
})
export type DeploymentRecord = z.output<typeof RECORD>

/** Throws DATA_DAMAGED, or ILLEGAL_OPERATION for the record of a newer program. `source` is for messages. */
export function parseRecord(text: string, source: string): DeploymentRecord {
  let value: unknown
  try {
    value = JSON.parse(text)
    return RECORD.parse(value)
  } catch (cause) {
    if (z.object({ version: z.int().min(2) }).safeParse(value).success)
      throw new BrokerError('ILLEGAL_OPERATION', `a newer version wrote ${source}: upgrade this machine`)
    throw new BrokerError('DATA_DAMAGED', `${source} is damaged`, { cause })
  }
}

export function recordText(record: DeploymentRecord): string {
  return `${JSON.stringify(record, undefined, 2)}\n`
}

/** `id` is new and random. */
export function firstRecord(lineage: string, id: string, file: string): DeploymentRecord {
  const empty = { groups: {}, replacedClusterIds: [], mounts: {}, unfinished: {} }
  return { version: 1, lineage, revision: 1, history: [id], serial: 1, writtenAtMs: 0, file, ...empty }
}

/** A change of the comments or the layout is no new revision. `id` is new and random. */
export function withFile(record: DeploymentRecord, id: string, file: string): DeploymentRecord {
  if (isSameFile(record.file, file)) return { ...record, file }
  return {
    ...record,
    file,
    revision: record.revision + 1,
    history: [...record.history, id].slice(-HISTORY_MAX),
  }
}

/** Whether two valid deployment files differ at most in comments and layout. */
export function isSameFile(text: string, other: string): boolean {
  return isDeepStrictEqual(parseDeploymentYaml(text), parseDeploymentYaml(other))
}

/** Whether `record` has the revision of `other`, or builds on it. */
export function buildsOn(record: DeploymentRecord, other: DeploymentRecord): boolean {
  return record.history.some((id) => id === other.history.at(-1))
}

/**
 * The newest of `records`, with what only the others know. Each of two sites that could not talk may have founded a group,
 * or replaced a cluster, and a group that was founded once must never be founded again.
 */
export function newestOf(records: readonly DeploymentRecord[]): DeploymentRecord | undefined {
  const sorted = records.toSorted(
    (a, b) => a.revision - b.revision || a.serial - b.serial || a.writtenAtMs - b.writtenAtMs,
  )
  const newest = sorted.at(-1)
  if (newest === undefined) return undefined
  assert(
    sorted.every(({ lineage }) => lineage === newest.lineage),
    'merged records have one lineage',
  )
  const replacedClusterIds = [...new Set(sorted.flatMap((one) => one.replacedClusterIds))]
  const isReplaced = (clusterId: string): number => Number(replacedClusterIds.includes(rootOf(clusterId)))
  const groups = sorted
    .flatMap((one) => Object.entries(one.groups))
    .toSorted(([, a], [, b]) => isReplaced(b.clusterId) - isReplaced(a.clusterId))
  const serial = Math.max(...sorted.map((one) => one.serial))
  return { ...newest, serial, replacedClusterIds, groups: Object.fromEntries(groups) }
}

/** The root ids of all clusters that the deployment has or had. */
export function knownClusterIds({ groups, replacedClusterIds }: DeploymentRecord): string[] {
  return [...Object.values(groups).map(({ clusterId }) => rootOf(clusterId)), ...replacedClusterIds]
}
