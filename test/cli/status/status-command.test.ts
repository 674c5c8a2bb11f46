/** The form in which `status` prints a healthy group. */
import { Command } from 'commander'
import { afterEach, expect, test, vi } from 'vitest'
import { addStatusCommand } from '../../../src/cli/status/status-command.ts'
import * as statusClient from '../../../src/ops/clients/status-client.ts'
import { state } from '../made-up.ts'

const { isTTY } = process.stdout
afterEach(() => {
  vi.restoreAllMocks()
  process.stdout.isTTY = isTTY
  process.exitCode = undefined
})

test.each([
  { isTerminal: true, flags: [], hasDetails: false },
  { isTerminal: true, flags: ['--details'], hasDetails: true },
  { isTerminal: false, flags: [], hasDetails: true },
])(
  'status $flags, on a terminal: $isTerminal, has details: $hasDetails',
  async ({ isTerminal, flags, hasDetails }) => {
    vi.spyOn(statusClient, 'openStatusClient').mockReturnValue({
      describeMember: async (address) => state(Number(address.at(-1))),
      describeCluster: async () => [],
      close: () => {},
      [Symbol.dispose]: () => {},
    })
    const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
    process.stdout.isTTY = isTerminal
    const program = new Command().exitOverride()
    addStatusCommand(program)
    await program.parseAsync(['status', '-e', '127.0.0.1:8081', ...flags], { from: 'user' })
    const output = write.mock.calls.map(([text]) => text).join('')
    expect(output).toContain('HEALTHY')
    expect(output.includes('Deduplication window')).toBe(hasDetails)
  },
)
