/** Declares `topic restore`. Its code loads on demand, because the other verbs of `topic` need none of it. */
import type { Command } from 'commander'
import { withSourceOptions } from '../backup/backup-flags.ts'
import { withCommonOptions } from '../options/cli-options.ts'
import type { RestoreOptions } from './run-restore.ts'

/** Adds the verb to the command `topic`. */
export function addTopicRestore(topic: Command): void {
  const command = withCommonOptions(topic.command('restore <NAME>'))
    .description('copy the settings and the missing messages of a topic from a backup')
    .requiredOption('--from <PATH>', 'backup file, directory or s3:// location')
    .option('--as <TOPIC>', 'restore under this name')
    .option('--unfinished-by <GROUP>', 'only the messages that this consumer group had not finished')
    .option('--into <NAME>', 'broker group that takes the messages (default: the one that held them)')
    .option(
      '--scratch <DIR>',
      'where to unpack the backup; it needs room for one group (default: TMPDIR or /tmp)',
    )
    .option('--dry-run', 'count the messages and change nothing')
    .action(async (name: string, options: RestoreOptions) =>
      (await import('./run-restore.ts')).runRestore(name, options),
    )
  // Every command that connects gets `--broker-group` later.
  for (const option of withSourceOptions(topic.createCommand()).options)
    if (option.long !== '--json' && option.long !== '--broker-group') command.addOption(option)
}
