/** `group reset`: sets where a consumer group goes on in a topic. */
import { type Command, InvalidArgumentError } from 'commander'
import type { QueueOffset } from '../../rpc/generated/admin-types.ts'
import { withAdmin, withGroupHint, withTopicHint } from '../clients/admin-client.ts'
import { type CommonOptions, withCommonOptions } from '../options/cli-options.ts'
import { whole } from '../options/whole-option.ts'
import { say, terminalWidth } from '../output/terminal.ts'
import { tableText } from '../output/text-table.ts'
import { UsageError } from '../exit-codes.ts'

const EXAMPLES = `Examples:
  npm run cli -- group reset billing --topic orders --latest     skip the backlog
  npm run cli -- group reset billing --topic orders --earliest   consume from the oldest message
  npm run cli -- group reset billing --topic orders --to-time 2026-11-01T12:00:00Z
  npm run cli -- group reset billing --topic orders --to-offset 1200 --queue 3

A reset cancels the group's in-flight deliveries in these queues and invalidates their receipt handles.
`

interface ResetOptions extends CommonOptions {
  readonly topic: string
  readonly latest?: true
  readonly earliest?: true
  readonly toTime?: number
  readonly toOffset?: number
  readonly queue?: number
}

/** Adds the verb to `group`. */
export function addGroupReset(group: Command): void {
  withCommonOptions(group.command('reset <NAME>'))
    .description('reset the offsets of a consumer group in a topic')
    .requiredOption('--topic <TOPIC>', 'topic whose offsets are reset')
    .option('--latest', 'reset to the end, skipping all stored messages')
    .option('--earliest', 'reset to the oldest message')
    .option('--to-time <TIME>', 'reset to the first message stored at or after this ISO 8601 time', time)
    .option('--to-offset <N>', 'reset to this queue offset', whole(0, Number.MAX_SAFE_INTEGER))
    .option('--queue <N>', 'reset only this queue', whole(0, 65_535))
    .addHelpText('before', EXAMPLES)
    .action(reset)
}

function time(text: string): number {
  const ms = Date.parse(text)
  if (/^\d{4}-\d\d/.test(text) && ms >= 0) return ms
  throw new InvalidArgumentError('give a time such as 2026-11-01T12:00:00Z.')
}

async function reset(name: string, options: ResetOptions): Promise<void> {
  const { topic, queue } = options
  const place = placeOf(options)
  const request = { group: name, topic, ...place, ...(queue !== undefined && { queueId: queue }) }
  const { queues } = await withAdmin(options, (client) =>
    withTopicHint(client, topic, () =>
      withGroupHint(client, name, () => client.call('ResetOffsets', request)),
    ),
  )
  if (options.json === true) say(JSON.stringify({ group: name, topic, queues }))
  else say(`Group ${name} goes on in ${topic} from here:\n\n${resetTable(queues)}`)
}

function placeOf({ latest, earliest, toTime, toOffset }: ResetOptions): {
  readonly to: string
  readonly value: number
} {
  const places = [
    ...(latest === true ? [{ to: 'latest', value: 0 }] : []),
    ...(earliest === true ? [{ to: 'earliest', value: 0 }] : []),
    ...(toTime === undefined ? [] : [{ to: 'time', value: toTime }]),
    ...(toOffset === undefined ? [] : [{ to: 'offset', value: toOffset }]),
  ]
  const [place] = places
  if (place !== undefined && places.length === 1) return place
  throw new UsageError('give one of --latest, --earliest, --to-time and --to-offset')
}

function resetTable(queues: readonly QueueOffset[]): string {
  return tableText(
    [
      { head: 'QUEUE', worth: 9, right: true, cell: (queue) => String(queue.queueId) },
      { head: 'NEXT MESSAGE', worth: 9, right: true, cell: (queue) => String(queue.offset) },
    ],
    queues,
    terminalWidth(),
  )
}
