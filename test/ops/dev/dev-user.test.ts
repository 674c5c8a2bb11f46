import { mkdtempSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { awaitUser, chooseUser, writeUser } from '../../../src/ops/dev/dev-user.ts'

const USER = { accessKey: 'true', secretKey: '#: "007" $HOME' }

test('the first start needs the variables, and later starts remember them', () => {
  const directory = mkdtempSync(join(tmpdir(), 'dledger-dev-user-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  expect(() => chooseUser(directory, undefined)).toThrow('set DLEDGER_ACCESS_KEY and DLEDGER_SECRET_KEY')
  writeUser(directory, USER)
  expect(statSync(join(directory, 'admin.yaml')).mode & 0o777).toBe(0o600)
  expect(chooseUser(directory, undefined)).toEqual(USER)
})

/** Member `b` refuses the user for the first 10 s. Resolves with the time at which the wait ended. */
async function waitedMs(hasUsers: boolean): Promise<number> {
  let nowMs = 0
  const clock = { mono: () => nowMs, sleep: (ms: number) => Promise.resolve(void (nowMs += ms)) }
  const call = (address: string): Promise<void> =>
    address === 'b' && nowMs < 10_000 ? Promise.reject(new BrokerError('FORBIDDEN', 'no')) : Promise.resolve()
  await awaitUser(['a', 'b'], call, hasUsers, clock, new AbortController().signal)
  return nowMs
}

test('a first start waits until every member accepts the user', async () => {
  expect(await waitedMs(false)).toBe(10_000)
})

test('a later start with other credentials fails and names the remedies', async () => {
  await expect(waitedMs(true)).rejects.toThrow(/only once.*--reset/)
})
