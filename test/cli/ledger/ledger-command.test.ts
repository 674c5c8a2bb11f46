import { Command } from 'commander'
import { expect, test, vi } from 'vitest'
import { addLedgerCommand } from '../../../src/cli/ledger/ledger-command.ts'
import { callsOf } from '../../../src/rpc/protos.ts'
import { unaryMethod } from '../../../src/rpc/typed-service.ts'
import { serve } from '../../rpc/support/rpc-world.ts'

test.each([
  ['without --yes may delete only what its preview showed', [], 5],
  ['with --yes may delete more than its preview showed', ['--yes'], Number.MAX_SAFE_INTEGER],
])('an update %s', async (_, flags, firstIndexMax) => {
  const requests: object[] = []
  await using server = await serve([
    unaryMethod(callsOf('dledger.v1.Ledger').UpdateLedger, async (_context, request) => {
      requests.push(request)
      return { firstIndex: 5 }
    }),
  ])
  using _write = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  const program = new Command().exitOverride()
  addLedgerCommand(program)
  const args = ['ledger', 'update', 'l', '--entries', '9', '-e', `127.0.0.1:${server.port}`, ...flags]
  await program.parseAsync(args, { from: 'user' })
  expect(requests).toMatchObject([{ dryRun: true }, { dryRun: false, entriesMax: 9, firstIndexMax }])
})
