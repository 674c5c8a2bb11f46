/** Reads the files that `mqadmin exportMetadata` writes. */
import { existsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { openInput, readAll } from '../input/byte-input.ts'

const FILE_BYTES_MAX = 64 * 1024 * 1024
const FILE_NAMES = ['metadata.json', 'topic.json', 'subscriptionGroup.json']
/** Keys that are imported, or that only describe the export. */
const KNOWN_KEYS = ['topicConfigTable', 'subscriptionGroupTable', 'exportTime', 'dataVersion']

/** The entries are not validated yet, so that an invalid one fails alone. */
export interface Metadata {
  readonly source: string
  /** An export of a cluster adds up the queue counts of its brokers; an export of one broker has that broker's. */
  readonly hasTotals: boolean
  readonly topics: ReadonlyMap<string, unknown>
  readonly groups: ReadonlyMap<string, unknown>
  /** Other sections that are not empty, such as `forbiddenTable`. */
  readonly otherSections: readonly string[]
}

/** Reads files, export directories, and standard input for `-`. Throws `BrokerError`. */
export async function readMetadata(paths: readonly string[]): Promise<Metadata[]> {
  const files: Metadata[] = []
  for (const path of new Set(paths.flatMap(filesAt))) {
    const input = openInput(path)
    files.push(parseMetadata(input.name, await readAll(input, FILE_BYTES_MAX)))
  }
  return files
}

/** Accepts UTF-8, and UTF-16 with a byte order mark. Throws BAD_REQUEST. */
export function parseMetadata(source: string, bytes: Uint8Array): Metadata {
  const invalid = (cause: string): BrokerError =>
    new BrokerError('BAD_REQUEST', `${source} is not a file of "mqadmin exportMetadata": ${cause}`)
  let root: unknown
  try {
    root = JSON.parse(new TextDecoder(encodingOf(bytes)).decode(bytes))
  } catch (error) {
    throw invalid(bytes.length === 0 ? 'it is empty' : `it is not valid JSON (${messageOf(error)})`)
  }
  const sections = entriesOf(root) ?? new Map<string, unknown>()
  if (!sections.has('topicConfigTable') && !sections.has('subscriptionGroupTable')) {
    throw invalid('it has neither topicConfigTable nor subscriptionGroupTable')
  }
  const table = (key: string): ReadonlyMap<string, unknown> => {
    const entries = entriesOf(sections.get(key) ?? {})
    if (entries === undefined) throw invalid(`${key} is not an object`)
    return entries
  }
  return {
    source,
    hasTotals: !sections.has('dataVersion'),
    topics: table('topicConfigTable'),
    groups: table('subscriptionGroupTable'),
    otherSections: [...sections]
      .filter(([key, value]) => !KNOWN_KEYS.includes(key) && entriesOf(value)?.size !== 0)
      .map(([key]) => key),
  }
}

function filesAt(path: string): string[] {
  if (path === '-' || !existsSync(path) || !statSync(path).isDirectory()) return [path]
  const found = FILE_NAMES.map((name) => join(path, name)).filter((file) => existsSync(file))
  if (found.length > 0) return found
  throw new BrokerError('BAD_REQUEST', `the directory ${path} has none of ${FILE_NAMES.join(', ')}`)
}

function encodingOf([first, second]: Uint8Array): string {
  if (first === 0xff && second === 0xfe) return 'utf-16le'
  return first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8'
}

function entriesOf(value: unknown): Map<string, unknown> | undefined {
  const isObject = typeof value === 'object' && value !== null && !Array.isArray(value)
  return isObject ? new Map(Object.entries(value)) : undefined
}
