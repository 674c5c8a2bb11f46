import { expect, test, vi } from 'vitest'

/** What a new run calls its queue. */
async function nameInNewRun(): Promise<string> {
  vi.resetModules()
  const { ownName } = await import('../../../jepsen-like/own-name.ts')
  return ownName('queue')
}

test('a second run against the same group has names of its own, which tell whose they are', async () => {
  const [first, second] = [await nameInNewRun(), await nameInNewRun()]
  expect(first).toMatch(/^jepsen-.+-queue$/)
  expect(second).not.toBe(first)
})
