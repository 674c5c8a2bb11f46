/** The layout of `--help`: commands by task, and a command's own options before those for connecting. */
import { type Command, Help, type Option } from 'commander'
import { cliCommand, MANUAL_PATH, serverCommand } from '../../ops/program-path.ts'
import { CONNECTION_FLAGS } from '../options/leading-options.ts'
import { CLI_GROUPS, namesIn, SERVER_GROUPS } from './command-groups.ts'

const CONNECTION_HEADING = 'Connection options:'

const CLI_EXAMPLES = `Examples:
  dledger-cli topic create orders         create a topic
  dledger-cli produce orders "first"      send a message
  dledger-cli consume orders -g billing   receive messages as a consumer group
  dledger-cli group why billing           find out why the group is behind
  dledger-cli status                      show cluster health
  dledger-cli help topic create           show the options of a command
`

const SERVER_EXAMPLES = `Examples:
  dledger dev                  run a development cluster on this machine
  dledger broker -c n1.yaml    run one member of a broker group
  dledger namesrv -c ns.yaml   run a name server
`

export function isCli(program: Command): boolean {
  return program.name() === cliCommand()
}

/** Changes only the help of the program and of its commands, not what they accept. */
export function layOutHelp(program: Command): void {
  const groups = isCli(program) ? CLI_GROUPS : SERVER_GROUPS
  const order = namesIn(groups)
  const other = isCli(program)
    ? `To run a broker or set up a cluster, see ${serverCommand()} --help.`
    : `For topics, messages and cluster health, see ${cliCommand()} --help.`
  const shown = programOptionsShown(program)
  groupOptions(program)
  for (const option of shown) groupOption(option)
  program
    .addHelpText('before', isCli(program) ? CLI_EXAMPLES : SERVER_EXAMPLES)
    .addHelpText('after', `\n${other}\nThe manual is in ${MANUAL_PATH}.`)
    .configureHelp({
      groupItems,
      subcommandTerm: (command) => command.name(),
      visibleOptions: () => shown,
      visibleCommands: () =>
        new Help()
          .visibleCommands(program)
          .map((command) => command.helpGroup(headingOf(groups, command.name())))
          .sort((one, next) => order.indexOf(one.name()) - order.indexOf(next.name())),
      // Commander prints the options before the commands, which a new user looks for first.
      formatHelp(command, helper) {
        const sections = Help.prototype.formatHelp.call(helper, command, helper).trimEnd().split('\n\n')
        const isOptions = (text: string): boolean => /^(?:Connection o|O)ptions:/.test(text)
        return `${[...sections.filter((text) => !isOptions(text)), ...sections.filter(isOptions)].join('\n\n')}\n`
      },
    })
}

/** The program's own options, and those that it passes on to its command. `status` has all of the latter. */
export function programOptionsShown(program: Command): Option[] {
  const status = program.commands.find((command) => command.name() === 'status')
  const passed = (status?.options ?? []).filter(
    ({ long = '' }) =>
      ['--json', ...CONNECTION_FLAGS].includes(long) && !program.options.some((own) => own.long === long),
  )
  return [...passed, ...new Help().visibleOptions(program)]
}

function headingOf(groups: typeof CLI_GROUPS, name: string): string {
  return Object.entries(groups).find(([, names]) => names.includes(name))?.[0] ?? 'Other commands:'
}

function groupOptions(command: Command): void {
  command.configureHelp({ groupItems })
  // Without a cluster to contact, flags such as `--ca` of `cert member` are a command's own.
  if (command.options.some(({ long }) => long === '--context')) command.options.forEach(groupOption)
  command.commands.forEach(groupOptions)
}

function groupOption(option: Option): void {
  if (CONNECTION_FLAGS.includes(option.long ?? '')) option.helpGroup(CONNECTION_HEADING)
}

/** Commander orders groups by the definition of their items. Here they follow the visible items, with connecting last. */
function groupItems<Item extends Command | Option>(
  _defined: Item[],
  visible: Item[],
  groupOf: (item: Item) => string,
): Map<string, Item[]> {
  const isLast = (item: Item): number => Number(groupOf(item) === CONNECTION_HEADING)
  const ordered = visible.toSorted((one, next) => isLast(one) - isLast(next))
  return new Help().groupItems(ordered, ordered, groupOf)
}
