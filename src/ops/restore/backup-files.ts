/** Reads the files of `snapshot save` as the source of a restore: one file, or a directory with one for each group. */
import type { Writable } from 'node:stream'
import { z } from 'zod'
import { assert } from '../../base/assert.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { shellWord } from '../../base/text/shell-word.ts'
import { listText } from '../format.ts'
import type { BackupSource, Point } from './backup-point.ts'

const MANIFEST = z.object({ group: z.string(), savedAtMs: z.int(), segmentBytes: z.int() })
const VERIFIED = z.object({ groups: z.tuple([MANIFEST.pick({ savedAtMs: true })]) })

/** The machine that has the files. */
export interface FileReader {
  run(script: string, output?: Writable): Promise<string>
  /** The words that start `dledger-cli` there. */
  readonly cli: readonly string[]
  readonly scratch: string
}

/** Reads the files at `path`, and leaves each group that has scheduled backups there, or no file, to `directory`. */
export function withBackupFiles(directory: BackupSource, path: string, reader: FileReader): BackupSource {
  const snapshot = async (verb: string, file: string, ...flags: string[]): Promise<unknown> =>
    JSON.parse(
      await reader
        .run([...reader.cli, 'snapshot', verb, file, ...flags, '--json'].map(shellWord).join(' '))
        .catch((error: unknown) => refuse(`${file}: ${messageOf(error)}`)),
    )
  // An inspection reads the whole file, so the groups share its result.
  const points = new Map<string, Point>()
  const inspect = async (file: string, bytes: number): Promise<Point> => {
    const point = points.get(file) ?? { ...MANIFEST.parse(await snapshot('inspect', file)), file, bytes }
    points.set(file, point)
    return point
  }
  return {
    async find(group, choice) {
      const files = [...(await reader.run(listScript(path, group))).matchAll(/^file (\d+) (.+)$/gm)]
      if (files.length === 0) return directory.find(group, choice)
      if ((choice.time ?? choice.backup) !== undefined)
        refuse(`a backup file holds one point in time: omit --time and --backup with ${path}`)
      const found: Point[] = []
      for (const [, bytes, file = ''] of files) found.push(await inspect(file, Number(bytes)))
      return onlyPointOf(group, found, path)
    },
    async verify(point) {
      if (point.file === undefined) return directory.verify(point)
      const { groups } = VERIFIED.parse(await snapshot('verify', point.file, '--scratch', reader.scratch))
      // The members of one group must not start from different backups.
      if (groups[0].savedAtMs !== point.savedAtMs)
        refuse(
          `${point.file} was replaced after the restore had begun. Put the former file back, or restore from another path.`,
        )
      return undefined
    },
    export: (point, output) =>
      point.file === undefined
        ? directory.export(point, output)
        : reader.run(`cat <${shellWord(point.file)}`, output),
  }
}

/** Prints `file BYTES PATH` for each candidate. */
function listScript(path: string, group: string): string {
  return `path=${shellWord(path)}; echo
show() { [ ! -f "$1" ] || echo "file $(($(wc -c <"$1"))) $1"; }
show "$path"
[ -d "$path"/${shellWord(group)} ] || for file in "$path"/*.dls; do show "$file"; done`
}

function onlyPointOf(group: string, found: readonly Point[], path: string): Point {
  assert(found.length > 0, 'a source of files has a file')
  const [point, ...others] = found.filter((one) => one.group === group)
  if (point === undefined)
    refuse(
      `${path} has no backup of ${group}, only of ${listText([...new Set(found.map((one) => one.group))])}. Name that group with --broker-group, or give a directory with one .dls file of each group.`,
    )
  if (others.length > 0) {
    const names = [point, ...others].map(
      ({ file, savedAtMs }) => `${file} (${new Date(savedAtMs).toISOString()})`,
    )
    refuse(
      `${path} has several backups of ${group}: ${listText(names)}. Give one file, or move the others away.`,
    )
  }
  return point
}

function refuse(message: string): never {
  throw new BrokerError('BAD_REQUEST', message)
}
