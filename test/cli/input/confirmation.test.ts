import { PassThrough } from 'node:stream'
import { afterEach, expect, test, vi } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { confirmOnTerminal } from '../../../src/cli/input/confirmation.ts'

afterEach(() => {
  vi.restoreAllMocks()
  process.exitCode = undefined
})

/** Returns what the screen has shown. */
function terminal(typed: string, redirected = ''): () => string {
  for (const name of ['stdin', 'stdout', 'stderr'] as const) {
    const stream = Object.assign(new PassThrough(), { isTTY: name !== redirected })
    vi.spyOn(process, name, 'get').mockReturnValue(stream as never)
  }
  process.stdin.write(typed)
  return () => String(process.stderr.read(process.stderr.readableLength) ?? '')
}

test.each([
  ['y\n', true],
  ['\n', false],
])('a terminal shows the preview, and %j confirms: %s', async (typed, isConfirmed) => {
  const screen = terminal(typed)
  expect(await confirmOnTerminal({}, 'Delete?', async () => ['3 messages'])).toBe(isConfirmed)
  expect(screen()).toMatch(/3 messages[^]*Delete\?/)
  expect(process.exitCode ?? 0).toBe(isConfirmed ? 0 : 1)
})

test.each([
  [{}, 'stdin'],
  [{}, 'stdout'],
  [{}, 'stderr'],
  [{ yes: true }, ''],
  [{ json: true }, ''],
] as const)(
  'a script with %j that redirects "%s" gets no preview and no question',
  async (options, redirected) => {
    terminal('n\n', redirected)
    expect(await confirmOnTerminal(options, 'Delete?', () => Promise.reject(new Error('previewed')))).toBe(
      true,
    )
  },
)

test('a user who may not see the preview can still confirm', async () => {
  terminal('y\n')
  expect(
    await confirmOnTerminal({}, 'Delete?', () => Promise.reject(new BrokerError('FORBIDDEN', 'no'))),
  ).toBe(true)
})
