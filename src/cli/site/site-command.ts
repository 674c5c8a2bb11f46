/** `site`: the verbs for a cluster that has a standby at a second site. */
import type { Command } from 'commander'
import { type CommonOptions, withCommonOptions } from '../options/cli-options.ts'
import { addFailoverCommands } from './failover-commands.ts'

export function addSiteCommand(program: Command): void {
  const site = program.command('site').description('manage the standby at a second site')
  withCommonOptions(site.command('status'))
    .description(
      'show the active site and the recovery point; exit with 0 only if every group and its standby are healthy',
    )
    .option('--wait', 'wait up to --timeout (default: 60s) until they are healthy')
    .action(async (options: CommonOptions) => (await import('./site-status.ts')).siteStatus(options))
  withCommonOptions(site.command('switch'))
    .description('make a standby site the active one in all broker groups, without losing a message')
    .requiredOption('--to <SITE>', 'the site that becomes active')
    .action(async (options: CommonOptions & { readonly to: string }) =>
      (await import('./site-switch.ts')).siteSwitch(options.to, options),
    )
  addFailoverCommands(site)
}
