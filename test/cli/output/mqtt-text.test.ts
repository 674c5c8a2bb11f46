import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import { isConfirmed } from '../../../src/cli/input/confirmation.ts'
import { filtersText, sessionsText, sessionText } from '../../../src/cli/output/mqtt-text.ts'

const SESSION = {
  clientId: 'lamp',
  user: 'ann',
  connected: false,
  member: '',
  address: '192.0.2.7:5000',
  version: '5.0',
  sinceMs: 10_000,
  expiryMs: 3_600_000,
  expiresAtMs: 3_610_000,
  will: { name: 'gone/lamp', retained: true, delayMs: 5_000 },
  subscriptionCount: 1,
  backlog: 7,
  inFlight: 2,
  lost: 3,
  suspendedCount: 0,
}
const PAGE = { total: 1, next: '' }

test('a session shows since when it is offline, when it expires, and its will', () => {
  expect(sessionsText({ ...PAGE, sessions: [SESSION] }, 70_000)).toMatch(
    /^lamp +ann +offline 1m +- +192\.0\.2\.7:5000 +5\.0 +in 59m +yes +1 +7 +2 +3$/m,
  )
  const options = { qos: 1, noLocal: true, retainAsPublished: false, identifier: 9 }
  const text = sessionText({
    session: SESSION,
    subscriptions: [{ filter: 'a/#', ...options, backlog: 7, inFlight: 2, suspension: 'no permission' }],
  })
  expect(text).toMatch(/^Expiry +1h, at 1970-01-01T01:00:10\.000Z$/m)
  expect(text).toMatch(/^Suspended +a\/#: no permission$/m)
  expect(text).toMatch(/^Will +gone\/lamp, retained, after 5s$/m)
  expect(text).toMatch(/^a\/# +1 +7 +2 +no local, identifier 9$/m)
})

test('a client cannot add a line to a table or to the details of its session', () => {
  const session = { ...SESSION, clientId: 'a\nUser root' }
  const filter = { filter: 'a\nb', share: '', subscriptions: 1, connected: 0, backlog: 0 }
  expect(sessionsText({ ...PAGE, sessions: [session] }, 0).split('\n')).toHaveLength(2)
  expect(filtersText({ ...PAGE, filters: [filter] }).split('\n')).toHaveLength(2)
  expect(sessionText({ session, subscriptions: [] })).toMatch(/^Client id +a\\nUser root$/m)
})

test('the control characters of a client id do not reach the terminal through a confirmation', async () => {
  const [keyboard, screen] = [new PassThrough(), new PassThrough()]
  const answer = isConfirmed('Delete session a\u009b2J\u202e?', keyboard, screen)
  keyboard.end('y\n')
  expect(await answer).toBe(true)
  expect(String(screen.read())).toBe('Delete session a\\u009b2J\\u202e? [y/N] ')
})
