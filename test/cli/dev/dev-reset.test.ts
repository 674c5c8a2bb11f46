import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import { mayReset } from '../../../src/cli/dev/dev-reset.ts'
import { EXIT, exitCodeOf } from '../../../src/ops/exit-codes.ts'

function keyboard(typed: string): PassThrough & { isTTY: boolean } {
  const keys = new PassThrough()
  keys.end(typed)
  return Object.assign(keys, { isTTY: true })
}

test.each([
  ['y\n', true],
  ['Yes\n', true],
  ['n\n', false],
  ['\n', false],
  ['yesterday\n', false],
  ['', false],
])('the answer %j deletes the data: %s', async (typed, deletes) => {
  const screen = new PassThrough()
  expect(await mayReset('/data/dev', keyboard(typed), screen)).toBe(deletes)
  expect(String(screen.read())).toContain('Delete /data/dev with all topics and messages? [y/N]')
})

test('where nobody can be asked nothing is deleted, and the way to do it is told', async () => {
  const asked = mayReset('/data/dev', new PassThrough(), new PassThrough())
  await expect(asked).rejects.toThrow('--reset deletes /data/dev: add --yes')
  await expect(asked).rejects.toSatisfy((error) => exitCodeOf(error) === EXIT.usage)
})
