/** The data folder of the development cluster: one process owns it, and a note in it says what it holds. */
import { randomUUID } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { stringify } from 'yaml'
import { z } from 'zod'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { FolderLock } from '../../store/folder-lock.ts'
import { clientEndpoints, type DevProcess, type DevShape, namesrvEndpoint } from './dev-plan.ts'
import { DEV_FILE } from '../clients/endpoints.ts'

const noteSchema = z.object({
  clusterId: z.string(),
  nodes: z.int(),
  /** All members have once been there; from then on an empty member folder is refused. */
  founded: z.boolean(),
  /** The number of broker groups. Absent: one. */
  groups: z.int().optional(),
  /** How many of them a completed start has founded and joined, if `founded`. Absent: one. */
  foundedGroups: z.int().optional(),
  /** A start with `--auth` has stored the first user. */
  hasUsers: z.boolean().optional(),
})

/** What the note says. The addresses beside it are for `dledger-cli`. */
export type DevNote = z.infer<typeof noteSchema>

/** How many broker groups must not be founded again. */
export function foundedGroups(note: DevNote | undefined): number {
  return note?.founded === true ? (note.foundedGroups ?? 1) : 0
}

export class DevDirectory {
  /** Absolute. */
  readonly path: string
  readonly #lock: FolderLock
  #note: DevNote | undefined

  private constructor(path: string, lock: FolderLock) {
    this.path = path
    this.#lock = lock
  }

  /** Takes the folder. Throws `BrokerError` FOLDER_REFUSED when it is in use or holds something else. */
  static async open(folder: string): Promise<DevDirectory> {
    const path = resolve(folder)
    refuseForeign(path)
    try {
      mkdirSync(join(path, 'logs'), { recursive: true })
    } catch (cause) {
      throw new BrokerError(
        'FOLDER_REFUSED',
        `the data directory ${path} cannot be created: ${messageOf(cause)}`,
        {
          cause,
        },
      )
    }
    return new DevDirectory(path, await takeLock(path))
  }

  /** Reads what the folder holds; `undefined` when it is new. Throws `BrokerError` FOLDER_REFUSED. */
  load(): DevNote | undefined {
    this.#note = readNote(this.path)
    return this.#note
  }

  /** Deletes everything that the cluster has stored. */
  reset(): void {
    for (const name of readdirSync(this.path)) {
      if (!/^lock[.-]/.test(name)) rmSync(join(this.path, name), { recursive: true, force: true })
    }
    mkdirSync(join(this.path, 'logs'), { recursive: true })
    this.#note = undefined
  }

  /** Deletes the members' data, so that `prepare` founds a new cluster. The certificates and logs stay. */
  deleteData(processes: readonly DevProcess[]): void {
    for (const { file } of processes) rmSync(join(this.path, file), { recursive: true, force: true })
    this.#note = undefined
    rmSync(join(this.path, DEV_FILE))
  }

  /**
   * Writes the note and the configuration file of each process, and returns the processes that `plan` has listed. `plan` gets
   * the cluster id with which to found the new broker groups (`undefined` if none is new), and the number of founded groups.
   * Call `load` first: without a loaded note, the cluster gets a new id.
   */
  prepare(
    shape: DevShape,
    plan: (bootstrap: string | undefined, foundedCount: number) => readonly DevProcess[],
  ): readonly DevProcess[] {
    const note = this.#note ?? { clusterId: `dev-${randomUUID()}`, nodes: shape.nodes, founded: false }
    this.#write({ ...note, ...(shape.groups === undefined ? {} : { groups: shape.groups }) }, shape)
    const foundedCount = foundedGroups(note)
    const hasNewGroup = foundedCount < (shape.groups ?? 1)
    const processes = plan(hasNewGroup ? note.clusterId : undefined, foundedCount)
    for (const one of processes) writeFileSync(this.configFile(one), stringify(one.config))
    return processes
  }

  /** Records that all members have their directories, and with `--auth` the first user. */
  founded(shape: DevShape): void {
    const note = this.#note
    if (note === undefined) return
    const groups = shape.groups === undefined ? {} : { foundedGroups: shape.groups }
    this.#write({ ...note, ...groups, founded: true, ...(shape.hasAuth ? { hasUsers: true } : {}) }, shape)
  }

  configFile(one: DevProcess): string {
    return join(this.path, `${one.file}.yaml`)
  }

  logFile(one: DevProcess): string {
    return join(this.path, 'logs', `${one.file}.log`)
  }

  async close(): Promise<void> {
    await this.#lock.release()
  }

  #write(note: DevNote, shape: DevShape): void {
    this.#note = note
    // One group only, so that `member` and `snapshot` commands always act on the same one.
    const addresses = { clients: clientEndpoints(shape, 0), nameServers: [namesrvEndpoint(shape)] }
    writeFileSync(join(this.path, DEV_FILE), `${JSON.stringify({ ...note, ...addresses }, undefined, 2)}\n`)
  }
}

async function takeLock(path: string): Promise<FolderLock> {
  try {
    return await FolderLock.take(path)
  } catch (error) {
    if (!(error instanceof BrokerError) || error.code !== 'FOLDER_REFUSED') throw error
    const words = `${error.message.replace(/\.$/, '')}: stop that process, or choose another directory with --data`
    throw new BrokerError('FOLDER_REFUSED', words, { cause: error })
  }
}

/** A folder with other people's files is never written to, and never deleted. */
function refuseForeign(path: string): void {
  const names = namesIn(path).filter((name) => !name.startsWith('lock.') && name !== 'logs')
  if (names.length === 0 || names.includes(DEV_FILE)) return
  throw new BrokerError(
    'FOLDER_REFUSED',
    `${path} contains unrelated files (${names[0] ?? ''}): choose another directory with --data`,
  )
}

function namesIn(path: string): string[] {
  try {
    return readdirSync(path)
  } catch {
    // Rule: a folder that is not there yet is an empty one; making it will tell of any other fault.
    return []
  }
}

function readNote(path: string): DevNote | undefined {
  if (!namesIn(path).includes(DEV_FILE)) return undefined
  const file = join(path, DEV_FILE)
  try {
    return noteSchema.parse(JSON.parse(readFileSync(file, 'utf8')))
  } catch (cause) {
    throw new BrokerError(
      'FOLDER_REFUSED',
      `${file} cannot be read: start a new cluster with --reset, or choose another directory with --data`,
      { cause },
    )
  }
}
