/** `group end-filter`: ends a filter that a consumer group no longer uses. */
import type { Command } from 'commander'
import { withAdmin, withGroupHint, withTopicHint } from '../clients/admin-calls.ts'
import { announceAndConfirm, type Preview } from '../input/announcement.ts'
import { type CommonOptions, withCommonOptions } from '../options/cli-options.ts'
import { say } from '../output/terminal.ts'

interface EndFilterOptions extends CommonOptions {
  readonly topic: string
  readonly filter: string
  readonly yes?: true
}

/** Adds the verb to `group`. */
export function addGroupEndFilter(group: Command): void {
  withCommonOptions(group.command('end-filter <NAME>'))
    .description('stop waiting for the consumers of a former filter')
    .requiredOption('--topic <TOPIC>', 'topic of the filter')
    .requiredOption('--filter <ID>', 'id of the filter, from "group why"')
    .option('--yes', 'skip the confirmation')
    .action(endFilter)
}

async function endFilter(group: string, options: EndFilterOptions): Promise<void> {
  const { topic, filter: filterId } = options
  const filter = `filter ${filterId} of group ${group} on topic ${topic}`
  const preview = async (): Promise<Preview> => ({
    lines: [`Group ${group} will skip the messages that only this filter matches.`],
    unconsumed: undefined,
    losesData: true,
  })
  if (!(await announceAndConfirm(options, `End ${filter}?`, preview))) return
  const request = { group, topic, filterId }
  const { ended } = await withAdmin(options, (client) =>
    withTopicHint(client, topic, () => withGroupHint(client, group, () => client.call('EndFilter', request))),
  )
  if (options.json === true) say(JSON.stringify({ ...request, ended }))
  else say(ended ? `Ended ${filter}.` : `There is no running ${filter}.`)
}
