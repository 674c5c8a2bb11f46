/** Which log lines become events. */
import { expect, test } from 'vitest'
import { EVENT_TYPES } from '../../../src/health/monitor/event-types.ts'
import { Journal, SUCCEEDED_REASONS, TRANSFER_REASON } from '../../../src/health/monitor/journal.ts'
import { EVENT_OF_PHRASE, recordingLogger, ROLE_PHRASE } from '../../../src/health/monitor/logged-events.ts'
import { EVENTS_MAX } from '../../../src/health/monitor/records.ts'
import { ManualClock, QuietLogger } from '../../support/manual-clock.ts'
import { filesBelow, textOf } from '../../support/tree.ts'

function setUp() {
  const [clock, target] = [new ManualClock(), new QuietLogger()]
  const journal = new Journal('id', clock)
  const logger = recordingLogger(target, journal, clock).child({ part: 'any' })
  const texts = (): string[] => journal.after(undefined).events.map(({ text }) => text)
  const role = (role: string, term: number, leader: number, reason = ''): void =>
    logger.info({ role, term, leader, reason }, ROLE_PHRASE)
  return { clock, target, journal, logger, texts, role }
}

test('every phrase and reason that an event depends on is still in the source', () => {
  const source = filesBelow(['src'])
    .filter((path) => path.endsWith('.ts') && !path.startsWith('src/health/monitor/'))
    .map((path) => textOf(path))
    .join('')
  const phrases = [...EVENT_OF_PHRASE.keys(), ROLE_PHRASE, TRANSFER_REASON, ...SUCCEEDED_REASONS]
  expect(phrases.filter((phrase) => !source.includes(`'${phrase}'`))).toEqual([])
})

test('the reference names every type', () => {
  const page = textOf('docs/reference/monitor.md')
  expect(Object.keys(EVENT_TYPES).filter((type) => !page.includes(`\`${type}\``))).toEqual([])
})

test('an event has only the fields of its type, and its line is still logged', () => {
  const { logger, journal, target } = setUp()
  logger.warn({ ms: 900, consumerGroup: 'secret' }, 'disk is slow')
  logger.warn({ consumerGroup: 'secret' }, 'a consumer group lost messages to retention')
  expect(journal.after(undefined).events.map(({ type, fields }) => [type, fields])).toEqual([
    ['diskSlow', { ms: '900' }],
  ])
  expect(target.phrases).toHaveLength(2)
})

test('a peer is lost and back once, whatever its number of connections', () => {
  const { logger, texts } = setUp()
  const log = (phrase: string, ending?: string): void => {
    for (const channel of ['raft', 'call'])
      logger.info({ peer: 2, channel, direction: 'out', ending }, phrase)
  }
  log('peer connected')
  log('peer disconnected', 'silent')
  log('peer connected')
  log('peer disconnected', 'local')
  expect(texts()).toEqual(['lost the connection to member 2', 'reconnected to member 2'])
})

test('a burst is one event a minute, and the journal keeps the newest events', () => {
  const { logger, texts, clock } = setUp()
  for (let second = 0; second < 90; second++) {
    logger.warn({}, 'record damaged')
    clock.advance(1_000)
  }
  expect(texts()).toHaveLength(2)
  for (let level = 1; level <= EVENTS_MAX; level++) logger.info({ level }, 'level of formats raised')
  expect([texts().length, texts()[0]]).toEqual([EVENTS_MAX, 'the format level was raised to 1'])
})

test('role changes tell a transfer from a failure', () => {
  const { role, texts, journal } = setUp()
  role('follower', 1, 2)
  role('follower', 1, 0, 'no leader was heard')
  role('follower', 1, 2)
  role('candidate', 2, 0, TRANSFER_REASON)
  role('leader', 2, 1)
  role('follower', 2, 0, 'no majority was heard for an election timeout')
  role('candidate', 3, 0)
  role('leader', 3, 1)
  role('follower', 4, 0, 'a later term was seen')
  expect(texts()).toEqual([
    'member 2 was elected leader in term 1',
    'lost contact with member 2, the leader of term 1',
    'leadership was transferred to member 1 in term 2',
    'stepped down as leader of term 2: no majority was heard for an election timeout',
    'started an election for term 3',
    'member 1 was elected leader in term 3',
  ])
  expect(journal.after(undefined).terms.map(({ cause }) => cause)).toEqual(['', 'transfer', 'timeout'])
})
