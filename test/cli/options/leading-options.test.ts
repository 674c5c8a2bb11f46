import { expect, test } from 'vitest'
import { cliProgram } from '../../../src/cli/cli-program.ts'
import { splitCommandLine } from '../../../src/cli/options/leading-options.ts'

test.each([
  ['-e h:1 status', 'status -e h:1'],
  ['-eh:1 --json topic --endpoints=h:2 list -e h:3', 'topic list -eh:1 --json --endpoints=h:2 -e h:3'],
  ['-n h:9876 consume orders -n 1', 'consume --namesrv h:9876 orders -n 1'],
  ['--broker-group topic --tls user get ann', 'user get --broker-group topic --tls ann'],
  ['--json produce orders -- --json', 'produce --json orders -- --json'],
])('"%s" loads one command and is read as "%s"', async (typed, read) => {
  const program = await cliProgram(typed.split(' '))
  const { path, options, rest } = splitCommandLine(program, typed.split(' '))
  expect([...path, ...options, ...rest].join(' ')).toBe(read)
  expect(program.commands).toHaveLength(1)
})
