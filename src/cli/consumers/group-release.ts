/** `group release`: has one message in flight delivered again. */
import type { Command } from 'commander'
import { countText } from '../../base/text/count-text.ts'
import { withAdmin, withGroupHint, withTopicHint } from '../clients/admin-calls.ts'
import { withCommonOptions } from '../options/cli-options.ts'
import { say } from '../output/terminal.ts'
import { type PlaceOptions, placeText, withPlaceOptions } from './message-place.ts'

/** Adds the verb to `group`. */
export function addGroupRelease(group: Command): void {
  withPlaceOptions(withCommonOptions(group.command('release <NAME>')))
    .description('deliver a message again that a consumer holds but does not handle')
    .action(release)
}

async function release(group: string, options: PlaceOptions): Promise<void> {
  const { topic, queue: queueId, offset } = options
  const request = { group, topic, queueId, offset }
  const { released } = await withAdmin(options, (client) =>
    withTopicHint(client, topic, () =>
      withGroupHint(client, group, () => client.call('ReleaseMessage', request)),
    ),
  )
  const message = placeText(options)
  const later = released > 1 ? ` and ${countText(released - 1, 'later message')} of its message group` : ''
  if (options.json === true) say(JSON.stringify({ ...request, released }))
  else if (released === 0) say(`No consumer of group ${group} holds ${message}.`)
  else say(`Released ${message}${later} for group ${group}.`)
}
