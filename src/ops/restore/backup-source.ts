/** Reads a backup directory on this machine or on a host, by running `dledger-cli snapshot` where the directory is. */
import { dirname, join, resolve } from 'node:path'
import type { Writable } from 'node:stream'
import { z } from 'zod'
import { shellWord } from '../../base/text/shell-word.ts'
import { isStoreUrl, storeFilesOf, type StoreOptions } from '../backup/store-options.ts'
import { parseHost } from '../deployment/value-parsers.ts'
import { PROGRAM_PATH } from '../program-path.ts'
import { type Hosts, sshHosts } from '../hosts/hosts.ts'
import { withBackupFiles } from './backup-files.ts'
import { type BackupSource, MANIFEST, type Point } from './backup-point.ts'

/** The limit for a script that reads or moves all data of a group. */
export const COPY_MS_MAX = 24 * 3_600_000

const BACKUP = z.object({ id: z.string(), savedAtMs: z.int().default(0), restoredBytes: z.int().default(0) })
const LIST = z.object({ groups: z.tuple([z.object({ backups: z.array(BACKUP) })]) })

export interface SourceOptions extends StoreOptions {
  /** Where a backup is verified. */
  readonly scratch: string
}

export interface BackupLocation {
  /** `undefined`: this machine. */
  readonly host: string | undefined
  readonly path: string
}

/** Parses `[HOST:]PATH` as scp does: a colon before the first slash ends the name of a host. */
export function parseLocation(text: string): BackupLocation {
  if (text.startsWith('s3://')) return { host: undefined, path: text }
  const [, address, name, path] = /^(?:\[(.+?)\]|([^/:]+)):(.+)$/.exec(text) ?? []
  const host = address ?? name
  if (host === undefined || path === undefined) return { host: undefined, path: resolve(text) }
  return { host: parseHost(host), path }
}

/** The paths in `options` are on the machine that reads the backups. */
export function backupSource(
  { host, path }: BackupLocation,
  options: SourceOptions,
  hosts: Hosts,
): BackupSource {
  const isLocal = host === undefined
  const shell = isLocal ? sshHosts('HOST={host}') : hosts
  const cli = isLocal ? [process.execPath, join(dirname(PROGRAM_PATH), 'dledger-cli.cjs')] : ['dledger-cli']
  const pathFlag = (flag: string, file: string | undefined): string[] =>
    file === undefined ? [] : [flag, isLocal ? resolve(file) : file]
  const { s3Config, backupKeyFile } = storeFilesOf(options, isLocal ? process.env : {})
  const place = [path, ...pathFlag('--s3-config', s3Config), ...pathFlag('--backup-key-file', backupKeyFile)]
  const run = (script: string, output?: Writable): Promise<string> =>
    shell.run(host ?? 'localhost', script, { timeoutMs: COPY_MS_MAX, ...(output && { output }) })
  const snapshot = (verb: string, flags: readonly string[], output?: Writable): Promise<string> =>
    run([...cli, 'snapshot', verb, ...place, ...flags].map(shellWord).join(' '), output)
  const directory: BackupSource = {
    async find(group, { time, backup: chosen }) {
      const list = await snapshot('list', ['--broker-group', group, '--json'])
      const [{ backups }] = LIST.parse(JSON.parse(list)).groups
      const backup = time === undefined ? (chosen ?? backups.at(-1)?.id) : undefined
      const flags = flagsOf({ group, backup, savedAtMs: time ?? 0 })
      const manifest = MANIFEST.parse(JSON.parse(await snapshot('inspect', [...flags, '--json'])))
      const covering = backups.find(({ savedAtMs }) => savedAtMs >= manifest.savedAtMs)
      return { ...manifest, group, backup, bytes: covering?.restoredBytes ?? 0 }
    },
    verify: (point) => snapshot('verify', [...flagsOf(point), ...pathFlag('--scratch', options.scratch)]),
    export: (point, output) => snapshot('export', ['-', ...flagsOf(point)], output),
  }
  const scratch = isLocal ? resolve(options.scratch) : options.scratch
  return isStoreUrl(path) ? directory : withBackupFiles(directory, path, { run, cli, scratch })
}

function flagsOf({ group, backup, savedAtMs }: Pick<Point, 'group' | 'backup' | 'savedAtMs'>): string[] {
  const choice = backup === undefined ? ['--time', new Date(savedAtMs).toISOString()] : ['--backup', backup]
  return ['--broker-group', group, ...choice]
}
