/**
 * The manifest of one backup in a backup directory, and the names of the files that it needs. A manifest is the JSON
 * object `{ formatVersion, checksum, backup }`, where `checksum` is the CRC-32 of the JSON text of `backup`.
 *
 * ```
 * <id>.json                              the manifest
 * <id>.state                             the rows that backup <id> stored: a backup file without log frames
 * <chain>.<first>-<last>.<bytes>.records the raw records with these indexes, all from one segment
 * ```
 */
import { z } from 'zod'
import { utf8 } from '../base/bytes.ts'
import { crc32 } from '../base/crc32.ts'
import { BrokerError } from '../base/errors.ts'
import { PEERS_SCHEMA } from '../dledger/snapshot/backup-frames.ts'

export const LOCK_NAME = 'lock'
const VERSION = 1
const ID = String.raw`\d{8}T\d{6}Z`
const MANIFEST_NAME = new RegExp(`^(${ID})\\.json$`)
const LOG_NAME = new RegExp(`^(${ID})\\.(\\d{1,16})-(\\d{1,16})\\.(\\d{1,16})\\.records$`)
const DATA_NAME = new RegExp(`^${ID}\\.(?:state|[\\d.-]+\\.records|(?:json|state|records)\\.part)$`)

const UINT = z.int().min(0)
const ID_SCHEMA = z.string().regex(new RegExp(`^${ID}$`))
/** An entry of the log. `chain` is the header CRC of its record, and `end` is where the record ends. */
const POINT = { index: UINT, term: UINT, chain: UINT, end: UINT }
const BACKUP_SCHEMA = z.object({
  id: ID_SCHEMA,
  /** The id of the full backup that this one continues, or its own. The backups of a chain share their log files. */
  chain: ID_SCHEMA,
  clusterId: z.string(),
  group: z.string(),
  members: z.array(UINT).readonly(),
  peers: PEERS_SCHEMA.optional(),
  savedAtMs: UINT,
  segmentBytes: z.int().min(1),
  /** The log of the backup starts after this entry. */
  base: z.object(POINT),
  /** The stored rows, which this or an earlier backup of the chain wrote. Rule: base <= state <= last. */
  state: z.object({ ...POINT, digest: z.string(), id: ID_SCHEMA, savedAtMs: UINT, bytes: UINT }),
  /** The last entry, which is committed, and the digest that the member had after it. */
  last: z.object({ ...POINT, digest: z.string() }),
})
const FILE_SCHEMA = z.object({ formatVersion: UINT, checksum: z.unknown(), backup: z.unknown() })

export type Backup = z.infer<typeof BACKUP_SCHEMA>
export type LogPoint = Backup['base']

/** What the name of a log file says. */
export interface LogFile {
  readonly chain: string
  readonly first: number
  readonly last: number
  readonly bytes: number
}

export function encodeBackup(backup: Backup): Uint8Array {
  return utf8(`${JSON.stringify({ formatVersion: VERSION, checksum: checksumOf(backup), backup })}\n`)
}

/** Throws DATA_DAMAGED, or FOLDER_REFUSED for a newer version. */
export function decodeBackup(text: string): Backup {
  try {
    const { formatVersion, checksum, backup } = FILE_SCHEMA.parse(JSON.parse(text))
    if (formatVersion > VERSION) {
      const message = `its manifest has format ${formatVersion}, but this version supports formats up to ${VERSION}`
      throw new BrokerError('FOLDER_REFUSED', message)
    }
    if (checksum === checksumOf(backup ?? null)) return BACKUP_SCHEMA.parse(backup)
  } catch (cause) {
    if (cause instanceof BrokerError) throw cause
    throw new BrokerError('DATA_DAMAGED', 'its manifest cannot be decoded', { cause })
  }
  throw new BrokerError('DATA_DAMAGED', 'its manifest has a wrong checksum')
}

/** The time in UTC, such as `20261101T120000Z`, but later than `newestId`: ids sort in the order of the backups. */
export function backupId(savedAtMs: number, newestId: string | undefined): string {
  const newestMs = Date.parse(newestId?.replace(/(....)(..)(..T..)(..)/, '$1-$2-$3:$4:') ?? '') || 0
  return new Date(Math.max(savedAtMs, newestMs + 1_000)).toISOString().replaceAll(/[-:]|\.\d+/g, '')
}

export function manifestName(id: string): string {
  return `${id}.json`
}

/** The id of the backup whose manifest has this name; `undefined` for any other file. */
export function manifestIdOf(name: string): string | undefined {
  return MANIFEST_NAME.exec(name)?.[1]
}

export function stateName(id: string): string {
  return `${id}.state`
}

export function logName({ chain, first, last, bytes }: LogFile): string {
  return `${chain}.${first}-${last}.${bytes}.records`
}

/** The name of a file while it is being written to a directory. */
export function partName(name: string): string {
  return `${name.replace(/\..*\./, '.')}.part`
}

/** Parses the name of a log file; `undefined` for any other name. */
export function logFileOf(name: string): LogFile | undefined {
  const [, chain, first, last, bytes] = LOG_NAME.exec(name) ?? []
  if (chain === undefined) return undefined
  return { chain, first: Number(first), last: Number(last), bytes: Number(bytes) }
}

/** Whether this is a `.state` file, a log file or an unfinished file of a backup. Rule: pruning deletes nothing else. */
export function isDataName(name: string): boolean {
  return DATA_NAME.test(name)
}

function checksumOf(backup: unknown): number {
  return crc32(utf8(JSON.stringify(backup)))
}
