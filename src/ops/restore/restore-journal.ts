/**
 * The plan of an unfinished restore, in the deployment's directory. The hosts alone cannot distinguish a repeat, which must keep
 * what a restored group has accepted since its start, from a second restore to the same point.
 */
import { existsSync } from 'node:fs'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { z } from 'zod'
import { BrokerError } from '../../base/errors.ts'
import { renameDurably } from '../../store/durable-files.ts'
import { GROUP_PLAN } from './restore-plan.ts'

const NAME = 'unfinished-restore.json'
const JOURNAL = z.object({
  version: z.literal(1),
  /** The options that select the backups. */
  options: z.string(),
  hosts: z.string(),
  groups: z.array(GROUP_PLAN),
})
export type Journal = z.output<typeof JOURNAL>

export async function readJournal(directory: string): Promise<Journal | undefined> {
  const path = join(directory, NAME)
  if (!existsSync(path)) return undefined
  try {
    return JOURNAL.parse(JSON.parse(await readFile(path, 'utf8')))
  } catch (cause) {
    throw new BrokerError('DATA_DAMAGED', `${path} is unreadable: delete it, and restore again`, { cause })
  }
}

export async function writeJournal(directory: string, journal: Journal): Promise<void> {
  const path = join(directory, NAME)
  await writeFile(`${path}.part`, `${JSON.stringify(journal, undefined, 2)}\n`, { flush: true })
  await renameDurably(`${path}.part`, path)
}

export function removeJournal(directory: string): Promise<void> {
  return rm(join(directory, NAME))
}

/** Throws ILLEGAL_OPERATION while a restore is unfinished: its groups may have both old and restored members. */
export async function refuseUnfinishedRestore(directory: string): Promise<void> {
  const journal = await readJournal(directory)
  if (journal === undefined) return
  const message = `a restore is unfinished: repeat "dledger restore ${directory} ${journal.options}". If you have completed or undone it by hand, delete ${join(directory, NAME)}.`
  throw new BrokerError('ILLEGAL_OPERATION', message)
}
