/** Every command, flag and choice of a value that the two executables offer. */
import { expect } from 'vitest'
import type { Run } from '../run.ts'
import { runCommand } from './process.ts'

export async function observeCommands(run: Run): Promise<void> {
  await observeCompletion(run)
  await observeHelp(run, [])
}

/** The completion script lists the whole command table of `dledger-cli`, for the cost of one process. */
async function observeCompletion(run: Run): Promise<void> {
  const { stdout } = await runCommand(run, 'dledger-cli', ['completion', 'bash'])
  const commands = [...stdout.matchAll(/^ +'(.*)'\)\n.*\n +options='(.*)'\n +values=\((.*)\)/gm)]
  expect(commands.map(([, command]) => command)).toContain('topic create')
  for (const [, command, flags = '', values = ''] of commands) {
    const choices = new Map([...values.matchAll(/\[(.+?)\]='(.*?)'/g)].map(([, flag, list]) => [flag, list]))
    const entries = flags.split(' ').map((flag) => [flag, valueOf(choices.get(flag))])
    run.record(`dledger-cli ${command}`.trim(), Object.fromEntries(entries))
  }
}

/** A flag that takes a value becomes the set of its choices, so that a new choice is an addition. */
function valueOf(choices: string | undefined): unknown {
  if (choices === undefined) return 'needs no value'
  return Object.fromEntries((choices.match(/[^ @]+/g) ?? []).map((choice) => [choice, true]))
}

/** `dledger` has no completion, and few commands. */
async function observeHelp(run: Run, path: readonly string[]): Promise<void> {
  const { stdout } = await runCommand(run, 'dledger', [...path, '--help'])
  const flags = [...stdout.matchAll(/^ {2}(?:(-\w), )?(--[\w-]+)( <)?/gm)].flatMap(([, short, long, value]) =>
    [short, long].filter((flag) => flag !== undefined).map((flag) => [flag, valueOf(value && '')]),
  )
  expect(flags.map(([flag]) => flag)).toContain('--help')
  run.record(['dledger', ...path].join(' '), Object.fromEntries(flags))
  // The headings of the commands differ between releases.
  const [, list = ''] = stdout.split(/^Usage: .*\[command\]$/m)
  for (const [, command = ''] of list.matchAll(/^ {2}(?!help |dledger )([a-z][a-z-]*)/gm))
    await observeHelp(run, [...path, command])
}
