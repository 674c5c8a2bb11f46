import { expect, test } from 'vitest'
import { checkPurges } from '../../../../jepsen-like/checkers/purges.ts'
import { History } from '../../../../jepsen-like/history.ts'

test.each([
  [['before'], ['after'], { lost: [], resurrected: [], owed: 2, purges: 1 }],
  [['before'], ['during', 'after'], { lost: [], resurrected: [] }],
  [[], [], { lost: ['before', 'after'] }],
  [['before'], ['before', 'after'], { resurrected: ['before'] }],
])('a purge excuses only the sends that overlap it: %j and then %j are delivered', (first, second, found) => {
  const history = new History(() => 0)
  const send = (key: string): void => history.ok(0, history.invoke(0, { f: 'send', key }))
  const receive = (keys: string[]): void =>
    history.ok(0, history.invoke(0, { f: 'receive' }), { seen: keys.map((key) => ({ key, attempt: 1 })) })
  send('before')
  const purge = history.invoke(1, { f: 'purge' })
  receive(first)
  send('during')
  history.ok(1, purge)
  send('after')
  history.info(2, history.invoke(2, { f: 'send', key: 'unknown' }), 'TIMEOUT')
  receive(second)
  expect(checkPurges(history.events)).toMatchObject(found)
})
