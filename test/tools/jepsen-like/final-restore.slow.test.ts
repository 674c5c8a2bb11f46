import { expect, test } from 'vitest'
import { GroupTimeout } from '../../../harness/group.ts'
import { windowsOf } from '../../../jepsen-like/checkers/availability.ts'
import { misplacedIn } from '../../../jepsen-like/checkers/classic-places.ts'
import { beforeFinalRestore, finalRestore } from '../../../jepsen-like/final-restore.ts'
import { History } from '../../../jepsen-like/history.ts'

function restoring(restore: () => Promise<string>, history: History, wasStalled = false) {
  const machine = () => ({ wasStalled, isShared: false })
  return finalRestore({ clusters: [], restore, histories: [history], machine })
}

test('the final restore is a fault of the history, but availability is judged without it', async () => {
  const history = new History(() => 0)
  history.nemesis('kill-all', 'begin', '')
  expect((await restoring(() => Promise.resolve('restored'), history)).verdict).toBe(true)
  expect(windowsOf(history.events).map(({ fault }) => fault)).toEqual(['kill-all', 'final-restore'])
  expect(windowsOf(beforeFinalRestore(history.events)).map(({ fault }) => fault)).toEqual(['kill-all'])
})

test.each([
  { error: new Error('refused'), wasStalled: true, verdict: false },
  { error: new GroupTimeout('slow'), wasStalled: false, verdict: false },
  { error: new GroupTimeout('slow'), wasStalled: true, verdict: 'unknown' },
])('a restore that fails with $error gives $verdict', async ({ error, wasStalled, verdict }) => {
  const judgement = await restoring(() => Promise.reject(error), new History(() => 0), wasStalled)
  expect(judgement).toMatchObject({ verdict, details: [error.message] })
})

test('a classic message may come again, but not at another place or in place of another', () => {
  const history = new History(() => 0)
  const pull = (id: string, key: string, at: number): void =>
    history.ok(0, history.invoke(0, { f: 'receive' }), { id, seen: [{ key, at, attempt: 0 }] })
  pull('a/0', 'x', 0)
  pull('a/0', 'x', 0)
  pull('b/0', 'y', 0)
  expect(misplacedIn(history.events)).toEqual([])
  pull('a/0', 'y', 0)
  expect(misplacedIn(history.events)).toEqual(['y is at b/0@0 and a/0@0', 'a/0@0 holds x and y'])
})
