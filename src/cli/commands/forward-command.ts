/** `topic forward` and `topic forwards`: sending what comes into a topic to another one as well. */
import { type Command, Option } from 'commander'
import type { ForwardStatus } from '../../rpc/generated/admin-types.ts'
import { withAdmin, withTopicHint } from '../clients/admin-client.ts'
import { type CommonOptions, withCommonOptions } from '../options/cli-options.ts'
import { say, terminalWidth } from '../output/terminal.ts'
import { tableText } from '../output/text-table.ts'

const EXAMPLES = `Examples:
  npm run cli -- topic forward orders orders2      what orders holds and what comes into it
  npm run cli -- topic forward orders audit --start latest
  npm run cli -- topic forwards                    how far they are
  npm run cli -- topic forward orders orders2 --stop

Each message is sent once, whatever happens to the members; it goes on until it is stopped.
`

interface ForwardOptions extends CommonOptions {
  readonly start: 'earliest' | 'latest'
  readonly stop?: boolean
}

/** Adds both to the command `topic`. */
export function addForwardCommands(topic: Command): void {
  withCommonOptions(topic.command('forward <FROM> <TO>'))
    .description('send what comes into a topic to another one as well')
    .addOption(
      new Option('--start <WHERE>', 'with all that it holds, or with what comes from now on')
        .choices(['earliest', 'latest'])
        .default('earliest'),
    )
    .option('--stop', 'end it; what was sent stays')
    .addHelpText('before', EXAMPLES)
    .action(forward)
  withCommonOptions(topic.command('forwards')).description('topics that are forwarded').action(list)
}

async function forward(from: string, to: string, options: ForwardOptions): Promise<void> {
  const stops = options.stop === true
  const status = await withAdmin(options, async (client) => {
    const missing = (await client.topicNames()).includes(from) ? to : from
    return withTopicHint(client, missing, async () => {
      if (stops) await client.call('StopForward', { from, to })
      else await client.call('StartForward', { from, to, start: options.start })
      const { forwards } = await client.call('ListForwards', {})
      return forwards.find((one) => one.from === from && one.to === to)
    })
  })
  if (options.json === true) say(JSON.stringify(stops ? { stopped: { from, to } } : { from, to, ...status }))
  else if (stops) say(`${from} is not forwarded to ${to} any more.`)
  else say(`Forwarding ${from} to ${to}. To see how far: npm run cli -- topic forwards`)
}

async function list(options: CommonOptions): Promise<void> {
  const { forwards } = await withAdmin(options, (client) => client.call('ListForwards', {}))
  if (options.json === true) say(JSON.stringify({ forwards }))
  else if (forwards.length === 0) say('No topic is forwarded. To begin: npm run cli -- topic forward FROM TO')
  else say(forwardTable(forwards))
}

function forwardTable(forwards: readonly ForwardStatus[]): string {
  return tableText(
    [
      { head: 'FROM', worth: 9, cell: (one) => one.from },
      { head: 'TO', worth: 9, cell: (one) => one.to },
      { head: 'SENT', worth: 7, right: true, cell: (one) => String(one.forwarded) },
      { head: 'WAITING', worth: 8, right: true, cell: (one) => String(one.waiting) },
      { head: 'MISSED', worth: 3, right: true, cell: (one) => String(one.missed) },
      { head: 'STATE', worth: 6, cell: stateText },
    ],
    forwards,
    terminalWidth(),
  )
}

function stateText({ closedTopic, waiting }: ForwardStatus): string {
  if (closedTopic !== '') return `waits: ${closedTopic} is closed`
  return waiting === 0 ? 'up to date' : 'sending'
}
