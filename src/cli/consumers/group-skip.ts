/** `group skip`: ends one message for a consumer group. */
import type { Command } from 'commander'
import { withAdmin, withGroupHint, withTopicHint } from '../clients/admin-calls.ts'
import { announceAndConfirm, type Announced, type Preview } from '../input/announcement.ts'
import { withCommonOptions } from '../options/cli-options.ts'
import { say } from '../output/terminal.ts'
import { type PlaceOptions, placeText, withPlaceOptions } from './message-place.ts'

interface SkipOptions extends PlaceOptions {
  readonly deadLetter?: true
  readonly yes?: true
}

/** Adds the verb to `group`. */
export function addGroupSkip(group: Command): void {
  withPlaceOptions(withCommonOptions(group.command('skip <NAME>')))
    .description('skip or dead-letter one message that a consumer group cannot finish')
    .option('--dead-letter', 'keep the message as a dead letter of the group')
    .option('--yes', 'skip the confirmation')
    .action(skip)
}

async function skip(group: string, options: SkipOptions): Promise<void> {
  const { topic, queue: queueId, offset, deadLetter = false } = options
  const message = placeText(options)
  const preview = async (): Promise<Preview | undefined> =>
    deadLetter
      ? undefined
      : {
          lines: [`Group ${group} will not get this message again. --dead-letter would keep it.`],
          unconsumed: 1,
          losesData: true,
        }
  if (!(await announceAndConfirm(options, `Skip ${message}?`, preview))) return
  const request = { group, topic, queueId, offset, deadLetter }
  const { skipped } = await withAdmin(options, (client) =>
    withTopicHint(client, topic, () =>
      withGroupHint(client, group, () => client.call('SkipMessage', request)),
    ),
  )
  const lost: Announced = skipped && !deadLetter ? { unconsumedMessages: 1 } : {}
  if (options.json === true) say(JSON.stringify({ ...request, skipped, ...lost }))
  else if (!skipped) say(`Group ${group} has already finished ${message}.`)
  else say(`${deadLetter ? 'Dead-lettered' : 'Skipped'} ${message} for group ${group}.`)
}
