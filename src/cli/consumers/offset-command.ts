/** `offset show`: where a consumer group stands in each queue, in all that is known of it. */
import type { Command } from 'commander'
import type { GroupQueueStatus } from '../../rpc/generated/admin-types.ts'
import { withAdmin, withGroupHint } from '../clients/admin-calls.ts'
import { type CommonOptions, withCommonOptions } from '../options/cli-options.ts'
import { say, terminalWidth } from '../output/terminal.ts'
import { tableText } from '../output/text-table.ts'
import { brokerGroupColumn } from '../clients/cluster-scope.ts'

const EXAMPLES = `Examples:
  npm run cli -- offset show billing

Columns:
  DONE     all messages before this offset are consumed
  KEPT     the offset stored by a pull consumer
  MISSED   messages that retention deleted before they were delivered to the group
`

/** Adds the command. */
export function addOffsetCommand(program: Command): void {
  const offset = program.command('offset').description('inspect the offsets of consumer groups')
  offset.addHelpText('before', EXAMPLES)
  withCommonOptions(offset.command('show <GROUP>'))
    .description('show the offsets of a consumer group in each queue')
    .addHelpText('before', EXAMPLES)
    .action(show)
}

async function show(group: string, options: CommonOptions): Promise<void> {
  const { queues } = await withAdmin(options, (client) =>
    withGroupHint(client, group, () => client.call('DescribeGroup', { name: group })),
  )
  if (options.json === true) say(JSON.stringify({ group, queues }))
  else if (queues.length === 0) say(`Group ${group} has not read any topic yet.`)
  else say(offsetTable(queues))
}

function offsetTable(queues: readonly GroupQueueStatus[]): string {
  return tableText(
    [
      { head: 'TOPIC', worth: 9, cell: (queue) => queue.topic },
      ...brokerGroupColumn(queues),
      { head: 'QUEUE', worth: 9, right: true, cell: (queue) => String(queue.queueId) },
      { head: 'FIRST', worth: 4, right: true, cell: (queue) => String(queue.minOffset) },
      { head: 'DONE', worth: 8, right: true, cell: (queue) => String(queue.committed) },
      { head: 'HANDED OUT', worth: 6, right: true, cell: (queue) => String(queue.cursor) },
      { head: 'NEXT', worth: 7, right: true, cell: (queue) => String(queue.nextOffset) },
      { head: 'LAG', worth: 8, right: true, cell: (queue) => String(queue.lag) },
      { head: 'MISSED', worth: 5, right: true, cell: (queue) => String(queue.missed) },
      { head: 'KEPT', worth: 6, right: true, cell: (queue) => String(queue.storedOffset ?? '-') },
    ],
    queues,
    terminalWidth(),
  )
}
