import { Command } from 'commander'
import { expect, test } from 'vitest'
import { addQuotaCommand } from '../../../src/cli/access/quota-command.ts'
import { UsageError } from '../../../src/ops/exit-codes.ts'

test.each([
  ['set', 'user', '--stored=1GiB'],
  ['unset', 'namespace', '--stored'],
])('quota %s names the flag that does not apply to a %s', async (verb, scope, flag) => {
  const program = new Command()
  addQuotaCommand(program)
  const run = program.parseAsync(['quota', verb, scope, 'shop', flag], { from: 'user' })
  await expect(run).rejects.toBeInstanceOf(UsageError)
  await expect(run).rejects.toThrow(
    `--stored does not apply to a ${scope}; the flags are --messages, --bytes and --connections`,
  )
})
