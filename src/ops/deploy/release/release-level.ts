/** Reads the highest format level that a release supports, without running it: an archive may be for another architecture. */
import { spawnSync } from 'node:child_process'
import { resolve } from 'node:path'
import { NEWEST_LEVEL } from '../../../broker/machine/levels.ts'
import { UsageError } from '../../exit-codes.ts'

/** Every version that can build an archive ships this module. Rule: deployed versions read it here, so it must not move. */
const LEVELS_MODULE = '*/lib/node_modules/dledger/dist/broker/machine/levels.js'

/** `archive` is the value of `--package`; without it, the release is the running program. Throws `UsageError`. */
export function formatLevelOf(archive: string | undefined): number {
  if (archive === undefined) return NEWEST_LEVEL
  const { stdout } = spawnSync('tar', ['-xzOf', resolve(archive), '--wildcards', LEVELS_MODULE], {
    encoding: 'utf8',
  })
  const level = /^export const NEWEST_LEVEL = (\d+)\b/m.exec(stdout ?? '')?.[1]
  if (level === undefined)
    throw new UsageError(`${archive} does not state its format level: give an archive of "npm run archive"`)
  return Number(level)
}
