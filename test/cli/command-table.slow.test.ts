/** A command is the same whether it is loaded alone or with all others. */
import type { Command } from 'commander'
import { expect, test } from 'vitest'
import { cliProgram } from '../../src/cli/cli-program.ts'
import { allCommands } from '../../src/cli/run-program.ts'
import { serverProgram } from '../../src/cli/server-program.ts'

const namesOf = (program: Command): string[] => program.commands.map((command) => command.name())

function helpOf(program: Command, name: string): string[] {
  const named = program.commands.filter((command) => command.name() === name)
  return named.flatMap(allCommands).map((command) => command.helpInformation())
}

test.each([cliProgram, serverProgram])('every command loads alone, with the same help (%#)', async (load) => {
  const whole = await load()
  for (const name of namesOf(whole).filter((one) => one !== 'completion')) {
    const alone = await load([name])
    expect(alone.commands.length, name).toBeLessThan(whole.commands.length)
    expect(helpOf(alone, name)).toEqual(helpOf(whole, name))
  }
})

test.each(['topic status', '--profile status topic', '--profile=status topic', '--tls --timeout 5s topic'])(
  '"%s" loads only topic',
  async (line) => expect(namesOf(await cliProgram(line.split(' ')))).toEqual(['topic']),
)

test.each(['--help status', 'help topic', 'completion bash', 'stauts', '--profile status', '--nope status'])(
  '"%s" loads all commands',
  async (line) => expect(namesOf(await cliProgram(line.split(' ')))).toEqual(namesOf(await cliProgram())),
)

test('create takes every setting that update takes', async () => {
  const flagsOf = (noun: Command, verb: string): (string | undefined)[] | undefined =>
    noun.commands.find((one) => one.name() === verb)?.options.map(({ long }) => long)
  const nouns = (await cliProgram()).commands.filter((noun) =>
    ['topic', 'group', 'subscription'].includes(noun.name()),
  )
  for (const noun of nouns) {
    const settings = flagsOf(noun, 'update')?.filter((flag) => flag !== '--yes' && flag !== '--dry-run')
    expect(flagsOf(noun, 'create'), noun.name()).toEqual(expect.arrayContaining(settings ?? ['update']))
  }
})
