/** `snapshot verify`: proves that a backup restores. */
import type { Command } from 'commander'
import { withSourceOptions } from './backup-flags.ts'
import { backupTerminal } from './backup-terminal.ts'
import { say } from '../output/terminal.ts'
import { verifyByRestoring, type VerifyRequest } from '../../ops/backup/verify-backup.ts'

/** Adds the verb to the command `snapshot`. */
export function addRestoreCheck(snapshot: Command): void {
  withSourceOptions(snapshot.command('verify <PATH>'))
    .description(
      'restore a backup file, or every group in a directory, to a temporary place and apply its log',
    )
    .option('--scratch <DIR>', 'where to restore; it needs room for one group (default: TMPDIR or /tmp)')
    .action(verify)
}

async function verify(path: string, options: VerifyRequest & { readonly json?: true }): Promise<void> {
  const groups: object[] = []
  for await (const { isCompared, ...result } of verifyByRestoring(path, options, backupTerminal(options))) {
    groups.push(result)
    if (options.json === true) continue
    const { group, clusterId, savedAtMs, lastIndex, digest } = result
    // A single file or a `--time` has no saved digest for its last entries.
    const match = isCompared ? ', as on the saved member' : ''
    say(
      `Group ${group} of cluster ${clusterId} restores to ${new Date(savedAtMs).toISOString()}: entry ${lastIndex} gives digest ${digest}${match}.`,
    )
  }
  if (options.json === true) say(JSON.stringify({ groups }))
}
