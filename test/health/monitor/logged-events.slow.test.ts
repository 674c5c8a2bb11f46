/** Which log lines become events. */
import { expect, test } from 'vitest'
import { PHRASES } from '../../../src/base/health/event-phrases.ts'
import { EVENT_TYPES } from '../../../src/health/monitor/event-types.ts'
import { Journal } from '../../../src/health/monitor/journal.ts'
import { EVENT_OF_PHRASE, recordingLogger } from '../../../src/health/monitor/logged-events.ts'
import { EVENTS_MAX } from '../../../src/health/monitor/records.ts'
import type { RoleCause } from '../../../src/raft/role-causes.ts'
import { ManualClock, QuietLogger } from '../../support/simulated/manual-clock.ts'
import { filesBelow, textOf } from '../../support/tree.ts'

function setUp() {
  const [clock, target] = [new ManualClock(), new QuietLogger()]
  const journal = new Journal('id', clock)
  const logger = recordingLogger(target, journal, clock).child({ part: 'any' })
  const texts = (): string[] => journal.after(undefined).events.map(({ text }) => text)
  const role = (role: string, term: number, leader: number, cause?: RoleCause): void =>
    logger.info({ role, term, leader, cause, reason: 'any wording' }, PHRASES.roleChanged)
  return { clock, target, journal, logger, texts, role }
}

test('every phrase is logged somewhere, and is an event', () => {
  const source = filesBelow(['src'])
    .filter((path) => path.endsWith('.ts') && !path.startsWith('src/health/monitor/'))
    .map((path) => textOf(path))
    .join('')
  expect(Object.keys(PHRASES).filter((key) => !source.includes(`PHRASES.${key}`))).toEqual([])
  expect([...EVENT_OF_PHRASE.keys(), PHRASES.roleChanged]).toEqual(Object.values(PHRASES))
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
  role('follower', 1, 0, 'leaderSilent')
  role('follower', 1, 2)
  role('candidate', 2, 0, 'transfer')
  role('leader', 2, 1)
  role('follower', 2, 0, 'majoritySilent')
  role('candidate', 3, 0)
  role('leader', 3, 1)
  role('follower', 4, 0, 'laterTerm')
  expect(texts()).toEqual([
    'member 2 was elected leader in term 1',
    'lost contact with member 2, the leader of term 1',
    'leadership was transferred to member 1 in term 2',
    'stepped down as leader of term 2: any wording',
    'started an election for term 3',
    'member 1 was elected leader in term 3',
  ])
  expect(journal.after(undefined).terms.map(({ cause }) => cause)).toEqual(['', 'transfer', 'timeout'])
})
