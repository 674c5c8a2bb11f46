/** Help and hints, as commander prints them after `guide` has prepared the program. */
import { type Command, CommanderError } from 'commander'
import { expect, test } from 'vitest'
import { cliProgram } from '../../../src/cli/cli-program.ts'
import { CLI_GROUPS, namesIn, SERVER_GROUPS } from '../../../src/cli/help/command-groups.ts'
import { guide } from '../../../src/cli/help/guidance.ts'
import { CLI_PHRASES, MQADMIN_PHRASES, SERVER_PHRASES } from '../../../src/cli/help/synonyms.ts'
import { splitCommandLine } from '../../../src/cli/options/leading-options.ts'
import { allCommands } from '../../../src/cli/run-program.ts'
import { serverProgram } from '../../../src/cli/server-program.ts'

const RUNS = 'would run'

/** The output of a command line, or `RUNS` if the command accepts it. No action runs. */
async function outputOf(line: string): Promise<string> {
  const [name, ...args] = line.split(' ')
  const load = name === 'dledger' ? serverProgram : cliProgram
  const program = await load(args)
  let output = ''
  const write = (text: string): void => {
    output += text
  }
  for (const command of allCommands(program))
    command.exitOverride().configureOutput({ writeOut: write, writeErr: write })
  program.hook('preAction', () => program.error(RUNS))
  await expect(program.parseAsync(await guide(program, args, load), { from: 'user' })).rejects.toThrow(
    CommanderError,
  )
  return output.trimEnd()
}

const namesOf = (program: Command): string[] => [...program.commands.map((one) => one.name()), 'help'].sort()

test('every command has one heading', async () => {
  expect(namesIn(CLI_GROUPS).sort()).toEqual(namesOf(await cliProgram()))
  expect(namesIn(SERVER_GROUPS).sort()).toEqual(namesOf(await serverProgram()))
})

test('the help lists topics and messages first, and the options last', async () => {
  const help = await outputOf('dledger-cli --help')
  expect(help.match(/^\S.*:$/gm)).toEqual([
    'Examples:',
    ...Object.keys(CLI_GROUPS),
    'Options:',
    'Connection options:',
  ])
  expect(help).toMatch(/^Topics and messages:\n {2}topic /m)
  expect(help).toMatch(/--json.*Connection options:.*--endpoints/s)
})

test('a command lists its own options before those for connecting', async () => {
  const [own, connecting] = (await outputOf('dledger-cli consume -h')).split('Connection options:')
  expect(own).toMatch(/--json.*--group/s)
  expect(own).not.toMatch(/--endpoints|--tls|--timeout/)
  expect(connecting).toMatch(/--endpoints.*--timeout.*--tls/s)
  expect(await outputOf('dledger cert member -h')).not.toContain('Connection options:')
})

test.each(['help topic create', 'topic help create', '--json help mqtt session list', 'help topic'])(
  '"%s" is the --help of that command',
  async (line) => {
    const path = line.replace(/(?:--json )?help /, '')
    expect(await outputOf(`dledger-cli ${line}`)).toBe(await outputOf(`dledger-cli ${path} --help`))
  },
)

test.each([
  ['create topic orders --type=FIFO', 'topic create orders --type=FIFO'],
  ['-e h:1 --tls list topics', 'topic list -e h:1 --tls'],
  ['topics', 'topic list'],
  ['list mqtt sessions', 'mqtt session list'],
  ['send orders hi', 'produce orders hi'],
  ['pub orders hi', 'produce orders hi'],
  ['sub orders', 'consume orders'],
  ['sub ls', 'subscription list'],
  ['topic consume orders -g billing', 'consume orders -g billing'],
  ['topic info orders', 'topic describe orders'],
  ['stream add', 'topic create NAME'],
  ['group lag billing', 'group describe billing'],
  ['group lag', 'group list'],
  ['group seek billing', 'group reset billing --topic TOPIC'],
  ['describe topic orders', 'topic describe orders'],
  ['consumer info ORDERS billing', 'group describe NAME'],
  ['show status', 'status'],
  ['cluster health', 'status'],
  ['cluster config get', 'config get'],
  ['stauts', 'status'],
  ['topic craete orders', 'topic create orders'],
  ['updateTopic -n h:9876 -c DefaultCluster -t orders', 'topic create orders --namesrv h:9876'],
  ['mqadmin sendMessage -t orders -p hi -k k1', 'produce orders hi --key k1'],
  ['consumerProgress -g billing', 'group describe billing'],
])('"%s" is refused with the hint "%s", which is accepted', async (typed, meant) => {
  expect(await outputOf(`dledger-cli ${typed}`)).toMatch(
    new RegExp(`^error: unknown command '\\w+'\nDid you mean:\n  dledger-cli ${meant}$`),
  )
  expect(await outputOf(`dledger-cli ${meant}`)).toBe(RUNS)
})

test.each([
  ['dledger status', 'dledger-cli status'],
  ['dledger -e h:1 topic list', 'dledger-cli topic list -e h:1'],
  ['dledger create topic orders', 'dledger-cli topic create orders'],
  ['dledger send orders hi', 'dledger-cli produce orders hi'],
  ['dledger describe topic orders', 'dledger-cli topic describe orders'],
  ['dledger-cli -e h:1 dev', 'dledger dev'],
  ['dledger start', 'dledger dev'],
  ['dledger-cli dev --nodes 1', 'dledger dev --nodes 1'],
  ['dledger-cli init --hosts a --out b', 'dledger init --hosts a --out b'],
])('"%s" names "%s"', async (typed, meant) => {
  expect((await outputOf(typed)).split('\n').at(-1)).toBe(`  ${meant}`)
  expect(await outputOf(meant)).toBe(RUNS)
})

test.each(['create', 'list', 'delete orders', 'frobnicate status', 'constructor', 'x'])(
  '"%s" gets no suggestion',
  async (line) =>
    expect(await outputOf(`dledger-cli ${line}`)).toBe(`error: unknown command '${line.split(' ')[0]}'`),
)

test('an unknown subcommand gets the list of the others', async () => {
  expect(await outputOf('dledger-cli dlq billing')).toContain('The commands of dlq are: list, show, redrive.')
})

test('every phrase stands for a command that exists', async () => {
  const [cli, server] = [await cliProgram(), await serverProgram()]
  const unknownIn = (program: Command, paths: readonly string[]): string[] =>
    paths.flatMap((path) => splitCommandLine(program, path.split(' ')).rest)
  expect(unknownIn(cli, [...CLI_PHRASES.keys(), ...MQADMIN_PHRASES.keys()])).toEqual(['--version'])
  expect(unknownIn(server, [...SERVER_PHRASES.keys()])).toEqual([])
})

test.each(['dledger', 'dledger-cli'])('"%s version" names the flag', async (name) => {
  expect(await outputOf(`${name} version`)).toBe(
    `error: unknown command 'version'\nDid you mean:\n  ${name} --version`,
  )
})
