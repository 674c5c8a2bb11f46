/** The checker on invented histories. Each promise has one that keeps it, and one that breaks it. */
import { describe, expect, test } from 'vitest'
import { Checker } from './checker.ts'
import { type Balance, type Event, type Handling, OLDEST_IF_FIRST, type Start } from './history.ts'
import { PROMISES } from './promises.ts'

const topic = 'orders'
const [east, west] = ['east', 'west']

const sent = (keys: string, more: object = {}): Event => ({
  type: 'sent',
  topic,
  brokerGroup: east,
  keys: keys.split(' '),
  lane: '',
  bodyBytes: 10,
  hasTimeToLive: false,
  ...more,
})
const read = (group: string, keys = '', handling: Handling = 'acknowledged', more: object = {}): Event => ({
  type: 'read',
  topic,
  group,
  brokerGroup: east,
  start: undefined,
  keys: keys.split(' ').filter(Boolean),
  handling,
  ...more,
})
const declared = (group: string, start: Start, more: object = {}): Event => ({
  type: 'declared',
  topic,
  group,
  start,
  dropsEarlier: false,
  missedBy: [],
  ...more,
})
const aged = (keys: string, announced?: number): Event => ({
  type: 'aged',
  topic,
  keys: keys.split(' '),
  announced,
})
const unsubscribed = (group: string, more: object = {}): Event => ({
  type: 'unsubscribed',
  topic,
  group,
  missedBy: [],
  ...more,
})
const browsed = (keys: string): Event => ({
  type: 'browsed',
  topic,
  brokerGroup: east,
  queues: [keys.split(' ').filter(Boolean)],
})
const reported = (group: string, backlog: number, brokerGroup = east): Event => ({
  type: 'reported',
  topic,
  group,
  brokerGroup,
  backlog,
})
const moved = (group: string, by: 'seek' | 'reset' | 'replay', start: string, announced?: number): Event => ({
  type: 'repositioned',
  topic,
  group,
  brokerGroup: east,
  start,
  by,
  announced,
})
const compared = (...rows: [group: string, brokerGroup: string, keeps?: boolean][]): Event => ({
  type: 'compared',
  rows: rows.map(([group, brokerGroup, keeps = true]) => ({ topic, group, brokerGroup, keeps })),
})
const limited = (keys: string): Event => ({ type: 'limited', topic, keys: keys.split(' ') })
const space = (isShort: boolean, brokerGroup = east): Event => ({ type: 'space', brokerGroup, isShort })
const away = (group: string, type: 'absent' | 'abandoned' = 'absent'): Event => ({
  type,
  topic,
  group,
  brokerGroup: east,
})
const losses = (lost: number, more: object = {}): Event => ({
  type: 'lossesCounted',
  topic,
  group: 'a',
  brokerGroup: east,
  unfinished: 0,
  lost,
  expired: 0,
  ...more,
})
const plain: Event = { type: 'keepingSet', topic, keeps: false }
const keepsNothing = (group: string): Event => ({ type: 'stoppedKeeping', topic, group })
const filters = (group: string, ...filters: ('*' | 'even' | 'odd')[]): Event => ({
  type: 'filtersSet',
  topic,
  group,
  filters,
})
const redriven = (group: string): Event => ({ type: 'redriven', topic, group, count: 1 })
const everywhere = (group: string, keeps = true): Event =>
  compared([group, east, keeps], [group, west, keeps])
const onlyEast: Event = { type: 'placed', topic, holders: [east], isLite: false }
const restored = (lostFrom: string): Event => ({ type: 'restored', brokerGroup: east, lostFrom })

/** In an ordinary topic, a reader has finished one message, and the next one has aged. */
const overdue = [plain, read('a'), sent('m1 m2'), read('a', 'm1'), aged('m1 m2')]
const deadLetter = [plain, read('a'), sent('m1 m2'), read('a', 'm1', 'deadLettered'), read('a', 'm2')]
const lite: Event[] = [plain, { type: 'placed', topic, holders: [east], isLite: true }]

/** The topic is in two broker groups, and keeps unconsumed messages. */
function judge(events: readonly Event[]): Checker {
  const checker = new Checker(() => undefined)
  checker.add({ type: 'placed', topic, holders: [east, west], isLite: false })
  checker.add({ type: 'keepingSet', topic, keeps: true })
  checker.add({ type: 'quotaSet', quotaBytes: 900 })
  for (const event of events) checker.add(event)
  return checker
}

function keysIn(sentences: readonly string[]): string {
  return sentences.flatMap((text) => text.match(/\bm\d\b/) ?? []).join(' ')
}

describe('what a subscription is owed', () => {
  test.each<[string, string, Event[]]>([
    ['the messages since its first read', 'm2', [read('a'), sent('m1 m2'), read('a', 'm1')]],
    ['a message that it holds', 'm1', [read('a'), sent('m1'), read('a', 'm1', 'held')]],
    ['an aged message of a keeping topic', 'm1', [read('a'), sent('m1'), aged('m1')]],
    ['an overdue message of an ordinary topic', 'm2', overdue],
    ['an overdue message while it is absent and there is room', 'm2', [...overdue, away('a')]],
    ['an overdue message while it progresses and space is short', 'm2', [...overdue, space(true)]],
    ['no overdue message if it is absent when space is short', '', [...overdue, space(true), away('a')]],
    ['none if space runs short while it is absent', '', [...overdue, away('a'), space(true), space(false)]],
    [
      'one if the shortage ended before its absence',
      'm2',
      [...overdue, space(true), space(false), away('a')],
    ],
    ['one if another broker group is short', 'm2', [...overdue, away('a'), space(true, west)]],
    ['none if it only polls', '', [...overdue, away('a'), read('a', 'm2', 'held'), space(true)]],
    ['one after it has returned', 'm2', [...overdue, away('a'), sent('m3'), read('a', 'm3'), space(true)]],
    [
      'only young messages in a shortage if it has never finished one',
      'm2',
      [plain, read('a'), sent('m1 m2'), aged('m1'), space(true)],
    ],
    ['no message past a hard limit, although it progresses', '', [...overdue, limited('m2')]],
    [
      'a kept message in spite of both',
      'm1',
      [read('a'), sent('m1'), aged('m1'), limited('m1'), space(true)],
    ],
    ['a dead letter after its age', 'm1', [...deadLetter, aged('m1'), redriven('a')]],
    ['no aged dead letter in a shortage', '', [...deadLetter, aged('m1'), space(true), redriven('a')]],
    ['no dead letter past a hard limit', '', [...deadLetter, aged('m1'), limited('m1'), redriven('a')]],
    [
      'an overdue message that a restored broker group had for it',
      'm2',
      [...overdue, everywhere('a', false), restored('m3')],
    ],
    [
      'no overdue message if the backup may precede it',
      '',
      [plain, sent('m1'), declared('a', ''), everywhere('a', false), aged('m1'), restored('m2')],
    ],
    [
      'an overdue message of another reader, from a stated start on',
      'm2 m2',
      [...overdue, declared('b', '')],
    ],
    [
      'an aged lite message that it has seen waiting',
      'm1',
      [...lite, read('a'), sent('m1'), read('a'), aged('m1')],
    ],
    ['no other aged lite message', '', [...lite, read('a'), sent('m1'), aged('m1')]],
    [
      'the retained messages if it is the first',
      'm2',
      [plain, sent('m1 m2'), aged('m1'), declared('a', OLDEST_IF_FIRST)],
    ],
    [
      'none if it is a later one',
      '',
      [...overdue, sent('m3'), read('a', 'm2 m3'), declared('b', OLDEST_IF_FIRST)],
    ],
    ['nothing after a time to live', '', [read('a'), sent('m1'), { type: 'expired', topic, keys: ['m1'] }]],
    [
      'a kept message in a broker group that it has not reached',
      'm1',
      [read('a'), sent('m1', { brokerGroup: west })],
    ],
    [
      'only the young messages of an ordinary topic there',
      'm2',
      [plain, read('a'), sent('m1 m2', { brokerGroup: west }), aged('m1')],
    ],
    [
      'the overdue ones too once that broker group has copied it',
      'm1',
      [plain, read('a'), sent('m1', { brokerGroup: west }), everywhere('a', false), aged('m1')],
    ],
    ['only what its filter matches', 'm2', [filters('a', 'even'), read('a'), sent('m1 m2')]],
    ['what either of two filters matches', 'm1 m2', [read('a'), filters('a', 'even', 'odd'), sent('m1 m2')]],
    ['what its new filter still matches', 'm1', [read('a'), sent('m1 m2'), filters('a', 'odd')]],
    ['the messages that waited for a first reader', 'm1', [sent('m1'), aged('m1'), read('a')]],
    ['no waiting message before its start', 'm2', [sent('m1 m2'), declared('a', 'm2')]],
    [
      'a waiting message that an earlier start has passed over',
      'm1',
      [sent('m1'), aged('m1'), declared('a', 'm2'), read('b')],
    ],
    [
      'a waiting message that was skipped',
      'm1',
      [sent('m1'), read('a'), moved('a', 'reset', 'm2'), read('b')],
    ],
    [
      'no waiting message that a seek has committed',
      '',
      [sent('m1'), read('a', 'm1', 'held'), moved('a', 'seek', 'm2'), read('b')],
    ],
    ['a message that is kept for another', 'm1 m1', [read('a'), sent('m1'), aged('m1'), read('b')]],
    ['no message that another has consumed', '', [read('a'), sent('m1'), read('a', 'm1'), read('b')]],
    [
      'the young messages from a stated start on',
      'm2',
      [read('a'), sent('m1 m2'), read('a', 'm1 m2'), aged('m1'), declared('b', '')],
    ],
    [
      'the backlog of the last subscription',
      'm1 m2',
      [read('a'), sent('m1 m2'), read('a', 'm1', 'held'), unsubscribed('a'), aged('m1 m2'), read('b')],
    ],
    [
      'no aged message that the last one had in flight',
      'm2',
      [read('a'), sent('m1 m2'), read('a', 'm1', 'held'), aged('m1 m2'), unsubscribed('a'), read('b')],
    ],
    [
      'its young messages when it stops keeping',
      'm2',
      [read('a'), read('b'), sent('m1 m2'), read('b', 'm1 m2'), aged('m1'), keepsNothing('a')],
    ],
    [
      'the backlog of the only one that has stopped keeping',
      'm1',
      [read('a'), sent('m1'), aged('m1'), keepsNothing('a'), read('b')],
    ],
    [
      'a redriven dead letter',
      'm1',
      [
        read('a'),
        sent('m1'),
        read('a', 'm1', 'deadLettered'),
        { type: 'redriven', topic, group: 'a', count: 1 },
      ],
    ],
    [
      'the messages of a topic that was created again',
      'm2',
      [read('a'), sent('m1'), { type: 'topicDeleted', topic }, sent('m2')],
    ],
    [
      'what a restored broker group had in its backup',
      'm1',
      [read('a'), compared(['a', east], ['a', west]), sent('m1 m2'), restored('m2')],
    ],
    ['nothing if a restore may have lost it', '', [read('a'), sent('m1'), restored('m2')]],
    ['nothing if the end of a hold may have lost it', '', [read('a'), sent('m1'), { type: 'holdEnded' }]],
    [
      'nothing if its only broker group was restored',
      '',
      [onlyEast, read('a'), compared(['a', east]), sent('m1'), restored('m2')],
    ],
    [
      'nothing if it has read in a broker group for the first time since the last agreement',
      '',
      [
        read('a'),
        everywhere('a'),
        read('a', '', 'held', { brokerGroup: west }),
        sent('m1'),
        { type: 'holdEnded' },
      ],
    ],
    [
      'new messages once it is seen to have survived',
      'm1',
      [read('a'), { type: 'holdEnded' }, everywhere('a'), sent('m1'), aged('m1')],
    ],
    [
      'no aged message if it has survived without keeping',
      'm2',
      [read('a'), { type: 'holdEnded' }, everywhere('a', false), sent('m1 m2'), aged('m1')],
    ],
    [
      'nothing once it is seen to be gone',
      '',
      [
        read('b'),
        everywhere('b'),
        read('a'),
        { type: 'holdEnded' },
        everywhere('b'),
        sent('m1'),
        read('b', 'm1'),
      ],
    ],
    [
      'a retained message after it has aged',
      'm1',
      [read('a'), sent('m1'), read('a', 'm1'), declared('b', ''), aged('m1')],
    ],
    [
      'no message that ages after it has stopped keeping',
      '',
      [read('a'), read('b'), sent('m1'), read('b', 'm1'), keepsNothing('a'), aged('m1')],
    ],
    [
      'no consumed message of the last subscription',
      '',
      [read('a'), read('b'), sent('m1'), read('b', 'm1'), unsubscribed('b'), unsubscribed('a'), read('c')],
    ],
    [
      'a redriven dead letter after its time to live',
      'm1',
      [
        read('a'),
        sent('m1'),
        read('a', 'm1', 'deadLettered'),
        redriven('a'),
        aged('m1'),
        { type: 'expired', topic, keys: ['m1'] },
      ],
    ],
    [
      'no dead letter in a shortage after the topic has stopped keeping',
      '',
      [read('a'), sent('m1'), read('a', 'm1', 'deadLettered'), aged('m1'), space(true), plain, redriven('a')],
    ],
    [
      'no purged message',
      '',
      [read('a'), sent('m1'), { type: 'purged', topic, announced: 1, announcedKept: 1 }, declared('b', '')],
    ],
  ])('%s', (_, keys, events) => {
    expect(keysIn(judge(events).unmet())).toBe(keys)
  })
})

describe('safety', () => {
  const ann = { lane: 'ann' }
  const large = { bodyBytes: 300 }
  const refused: Event = { type: 'refused', topic, brokerGroup: east, reason: 'no share left' }
  const apart: Event = { type: 'apart', brokerGroup: west }
  const reunited: Event = { type: 'apart', brokerGroup: undefined }
  const missed = [sent('m1'), apart, declared('a', '', { missedBy: [east] })]
  const named: Event = { type: 'holdNamed', topic, brokerGroup: east, holder: west }
  const purged = (announced: number, announcedKept: number): Event => ({
    type: 'purged',
    topic,
    announced,
    announcedKept,
  })
  const backlog = [read('a'), sent('m1 m2')]
  const consumed = [read('a'), sent('m1', large), read('a', 'm1')]

  const yielded = [...overdue, away('a'), space(true)]
  const largeBacklog = [sent('m3', large), aged('m3')]
  const expired: Event = { type: 'expired', topic, keys: ['m2'] }
  const lateReader = [plain, sent('m1'), sent('m2', large), aged('m1 m2'), declared('a', '')]

  const history = ['m1', 'm2'].flatMap((key) => [sent(key, { bodyBytes: 200 }), read('a', key)])
  const replay = moved('a', 'replay', '')
  const retained = (brokerGroup: string): Event[] => [
    read('a'),
    sent('m1', { ...ann, brokerGroup }),
    sent('m2', ann),
    read('a', 'm1 m2'),
    declared('b', ''),
  ]

  // The first history must pass, and the second must fail at its last event.
  test.each<[keyof typeof PROMISES, string, Event[], Event[]]>([
    ['sent', 'an unknown key', [sent('m1'), read('a', 'm1')], [sent('m1'), read('a', 'm2')]],
    [
      'order',
      'an overtaken message',
      [sent('m1 m2', ann), read('a', 'm1 m2')],
      [sent('m1 m2', ann), read('a', 'm2')],
    ],
    [
      'order',
      'another broker group',
      [sent('m1'), sent('m2', ann), read('a', 'm2')],
      [sent('m1', { ...ann, brokerGroup: west }), sent('m2', ann), read('a', 'm2')],
    ],
    [
      'once',
      'an acknowledged message',
      [...backlog, read('a', 'm1', 'held'), read('a', 'm1')],
      [...backlog, read('a', 'm1'), read('a', 'm1')],
    ],
    [
      'once',
      'a replay',
      [...consumed, moved('a', 'replay', ''), read('a', 'm1')],
      [...consumed, moved('a', 'reset', 'm2'), read('a', 'm1')],
    ],
    [
      'once',
      'a restore',
      [...consumed, compared(['a', east], ['a', west]), restored('m2'), read('a', 'm1')],
      [...consumed, read('a', 'm1')],
    ],
    [
      'once',
      'a dropped message',
      [sent('m1'), declared('a', 'm2', { dropsEarlier: true, missedBy: [east] }), read('a', 'm1')],
      [sent('m1'), declared('a', 'm2', { dropsEarlier: true }), read('a', 'm1')],
    ],
    ['backlog', 'a missing message', [...backlog, reported('a', 2)], [...backlog, reported('a', 1)]],
    [
      'backlog',
      'a broker group that has caught up',
      [...missed, read('a'), reunited, reported('a', 0)],
      [...missed, read('a'), reunited, compared(['a', east], ['a', west]), reported('a', 0)],
    ],
    [
      'once',
      'a broker group that has returned',
      [...missed, read('a', 'm1'), reunited, read('a', 'm1')],
      [...missed, reunited, read('a', 'm1'), read('a', 'm1')],
    ],
    ['stored', 'a young message', [...consumed, aged('m1'), browsed('')], [...consumed, browsed('')]],
    [
      'stored',
      'a waiting message',
      [sent('m1'), aged('m1'), browsed('m1')],
      [sent('m1'), aged('m1'), browsed('')],
    ],
    [
      'stored',
      'an unread message',
      [...backlog, read('a', 'm1', 'held'), aged('m1 m2'), browsed('m2')],
      [...backlog, aged('m1 m2'), browsed('m2')],
    ],
    [
      'announced',
      'a reset',
      [...backlog, moved('a', 'reset', 'm2', 1)],
      [...backlog, moved('a', 'reset', 'm3', 1)],
    ],
    [
      'announced',
      'a deletion',
      [...backlog, unsubscribed('a', { announced: 2 })],
      [...backlog, unsubscribed('a', { announced: 1 })],
    ],
    ['announced', 'a purge', [...consumed, purged(1, 0)], [...consumed, purged(0, 0)]],
    ['announced', 'a purge of kept messages', [...backlog, purged(2, 2)], [...backlog, purged(2, 1)]],
    ['announced', 'a shorter retention', [sent('m1'), aged('m1', 1)], [sent('m1'), aged('m1', 0)]],
    [
      'announced',
      'the end of keeping',
      [sent('m1'), { ...plain, announced: 1 }],
      [sent('m1'), { ...plain, announced: 0 }],
    ],
    [
      'accepted',
      'a backlog',
      [read('a'), sent('m1', large), refused],
      [read('a'), sent('m1', { bodyBytes: 299 }), refused],
    ],
    ['backlog', 'an overdue message', [...yielded, reported('a', 0)], [...overdue, reported('a', 0)]],
    ['stored', 'an overdue message', [...yielded, browsed('')], [...overdue, browsed('')]],
    ['counted', 'a shortage', [...yielded, losses(1)], [...yielded, losses(0)]],
    ['counted', 'a spared message', [...yielded, read('a', 'm2'), losses(0)], [...yielded, losses(0)]],
    ['counted', 'a waiting message', [...yielded, losses(0, { unfinished: 1 })], [...yielded, losses(0)]],
    [
      'counted',
      'a hard limit',
      [...overdue, limited('m2'), losses(1)],
      [...overdue, limited('m2'), losses(0)],
    ],
    [
      'counted',
      'a time to live',
      [...overdue, expired, losses(0, { expired: 1 })],
      [...overdue, expired, losses(0)],
    ],
    [
      'counted',
      'a dead letter',
      [...deadLetter, aged('m1'), space(true), redriven('a'), losses(1)],
      [...deadLetter, aged('m1'), space(true), redriven('a'), losses(0)],
    ],
    ['excused', 'age alone', [...overdue, space(true), space(false), losses(1)], [...overdue, losses(1)]],
    [
      'excused',
      'a reader that keeps nothing',
      [...overdue, keepsNothing('a'), losses(1)],
      [...overdue, losses(1)],
    ],
    [
      'accepted',
      'a young backlog of an ordinary topic',
      [...overdue, ...largeBacklog, refused],
      [...overdue, sent('m3', large), refused],
    ],
    [
      'accepted',
      'an abandoned reader that polls',
      [...overdue, away('a', 'abandoned'), ...largeBacklog, read('a', 'm2'), refused],
      [...overdue, away('a', 'abandoned'), ...largeBacklog, read('a', 'm2', 'held'), refused],
    ],
    [
      'accepted',
      'a late reader of aged messages',
      [...lateReader, read('a', 'm1'), refused],
      [...lateReader, refused],
    ],
    ['accepted', 'a hold that status does not name', [apart, named, refused], [apart, refused]],
    [
      'accepted',
      'a hold that has ended',
      [apart, named, refused],
      [apart, { type: 'holdEnded' }, named, refused],
    ],
    [
      'accepted',
      'a hold by a broker group without the topic',
      [onlyEast, apart, named, refused],
      [onlyEast, compared(), apart, named, refused],
    ],
    [
      'accepted',
      'a replay',
      [read('a'), sent('m0'), read('a', 'm0', 'held'), ...history, replay, refused],
      [read('a'), ...history, replay, refused],
    ],
    [
      'order',
      'a retained message',
      [...retained(west), read('b', 'm2')],
      [...retained(east), read('b', 'm2')],
    ],
    [
      'order',
      'a broker group that is behind',
      [sent('m1 m2', ann), declared('a', '', { missedBy: [west] }), read('a', 'm2')],
      [sent('m1 m2', ann), declared('a', ''), read('a', 'm2')],
    ],
  ])('%s: %s', (promise, _, right, wrong) => {
    judge(right)
    const checker = judge(wrong.slice(0, -1))
    expect(() => checker.add(wrong.at(-1) ?? plain)).toThrow(PROMISES[promise])
  })

  test.each<[string, Partial<Balance>]>([
    ['sums up', { waiting: 2 }],
    ['has every owed message', { waiting: 0, lost: 1 }],
    ['counts the messages that entered', { entered: 3, waiting: 2 }],
    ['counts the acknowledgements', { acknowledged: 0, waiting: 2 }],
    ['counts the dead letters', { deadLettered: 1 }],
    ['has no filtered message', { filtered: 1 }],
    ['as expired', { expired: 1 }],
    ['skips no more', { skipped: 1 }],
    ['loses no message without an excuse', { lost: 1 }],
    ['is equal on all members', { waiting: 0, inFlight: 1 }],
  ])('balance: %s', (rule, change) => {
    const ends = { filtered: 0, deadLettered: 0, expired: 0, skipped: 0, lost: 0 }
    const right = { entered: 2, waiting: 1, inFlight: 0, acknowledged: 1, ...ends }
    const counted = (...byMember: Balance[]): Event => ({
      type: 'counted',
      topic,
      group: 'a',
      byMember,
      isByOffset: false,
    })
    const checker = judge([
      read('a', '', 'held', { start: 'm0' }),
      sent('m1 m2'),
      read('a', 'm1'),
      counted(right, right),
    ])
    expect(() => checker.add(counted(right, { ...right, ...change }))).toThrow(rule)
  })
})

test('a balance may count more than the history shows, after a replay and for a group that commits offsets', () => {
  const ends = { inFlight: 0, filtered: 0, deadLettered: 0, expired: 0, skipped: 0 }
  const counted = (entered: number, acknowledged: number, lost: number): Event => ({
    type: 'counted',
    topic,
    group: 'a',
    isByOffset: true,
    byMember: [{ ...ends, entered, waiting: entered - acknowledged - lost, acknowledged, lost }],
  })
  const checker = judge([
    read('a', '', 'held', { start: 'm0' }),
    sent('m1'),
    read('a', 'm1'),
    read('b', 'm1'),
    moved('a', 'replay', ''),
  ])
  for (const event of [counted(1, 1, 0), counted(3, 2, 1)]) checker.add(event)
  expect(() => checker.add(counted(3, 0, 0))).toThrow('counts the acknowledgements')
})

describe('liveness', () => {
  test.each<[string, boolean, Event[]]>([
    ['is in all broker groups of its topic', true, [read('a'), compared(['a', east], ['a', west])]],
    ['is missing in one', false, [read('a'), compared(['a', east])]],
    [
      'keeps although it was set not to',
      false,
      [read('a'), keepsNothing('a'), compared(['a', east, false], ['a', west])],
    ],
    ['outlives its deletion', false, [read('a'), unsubscribed('a'), compared(['a', west])]],
    ['was never created', false, [compared(['b', east])]],
    [
      'survives everywhere a deletion that could not see it',
      true,
      [read('a'), unsubscribed('a', { missedBy: [west] }), compared(['a', east], ['a', west])],
    ],
    [
      'survives such a deletion in one broker group',
      false,
      [read('a'), unsubscribed('a', { missedBy: [west] }), compared(['a', west])],
    ],
    [
      'survives a deletion that has seen it',
      false,
      [
        read('a'),
        compared(['a', east], ['a', west]),
        unsubscribed('a', { missedBy: [west] }),
        compared(['a', east], ['a', west]),
      ],
    ],
    [
      'survives a deletion that reached no broker group of its topic',
      true,
      [
        onlyEast,
        read('a'),
        compared(['a', east]),
        unsubscribed('a', { missedBy: [east] }),
        compared(['a', east]),
      ],
    ],
    [
      'survives a deletion after a restore',
      true,
      [read('a'), everywhere('a'), restored('m1'), unsubscribed('a', { missedBy: [west] }), everywhere('a')],
    ],
    ['does not keep in a topic that keeps nothing', true, [plain, read('a'), everywhere('a', false)]],
  ])('if a subscription %s, the agreement is %s', (_, isAgreed, events) => {
    const checker = judge(events)
    expect([checker.isAgreed, checker.unmet().length === 0]).toEqual([isAgreed, isAgreed])
  })

  test('a refused topic is outstanding until it accepts a send', () => {
    const checker = judge([read('a'), sent('m1', { bodyBytes: 300 }), read('a', 'm1')])
    checker.add({ type: 'refused', topic, brokerGroup: east, reason: 'no share left' })
    expect(checker.unresumed()).toEqual([`${PROMISES.resumed}: orders in east`])
    checker.add(sent('m2'))
    expect(checker.unresumed()).toEqual([])
  })

  const first = [
    sent('m1 m2 m3'),
    filters('a', 'even'),
    read('a', 'm2'),
    sent('m4 m5'),
    read('a', 'm4'),
    aged('m1 m2 m3 m4'),
  ]

  test.each<[string, string, Event[]]>([
    ['the aged messages beyond those that wait', 'm4', first],
    ['all aged messages once a reader has consumed them', 'm1 m2 m3 m4', [...first, read('b', 'm1 m3')]],
    ['nothing after the deletion of a subscription', '', [...first, unsubscribed('a')]],
    [
      'no former waiting message after a change of the filter',
      'm4',
      [...first, read('b', 'm1 m3'), filters('b', 'odd')],
    ],
    [
      'no former waiting message after a reset',
      'm4',
      [...first, read('b', 'm1 m3'), moved('b', 'reset', 'm6')],
    ],
    ['nothing after a subscription has stopped keeping', '', [...first, keepsNothing('a')]],
    ['nothing after the end of a hold', '', [...first, { type: 'holdEnded' }]],
    [
      'no waiting message that only a redriven copy stands for',
      'm4',
      [...first, read('b', 'm1', 'deadLettered'), moved('b', 'reset', 'm6'), redriven('b'), read('b', 'm1')],
    ],
    ['all aged messages of an ordinary topic', 'm1 m2 m3 m4', [...first, plain]],
    ['nothing for a reader without commits', '', [...first, read('b', '', 'uncommitted')]],
  ])('retention must delete %s', (_, keys, events) => {
    expect(keysIn(judge([...events, browsed('m1 m2 m3 m4 m5')]).undeleted())).toBe(keys)
  })

  test.each<[string, string, Event[]]>([
    ['an overdue message past it', 'm2', [...overdue, limited('m2')]],
    [
      'an overdue message past its time to live',
      'm2',
      [...overdue, { type: 'expired', topic, keys: ['m2'] }],
    ],
    ['no other overdue message', '', overdue],
    ['no kept message', '', [read('a'), sent('m2'), aged('m2'), limited('m2')]],
  ])('a hard limit must delete %s', (_, keys, events) => {
    expect(
      keysIn(
        judge([...events, browsed('m2')])
          .topic(topic)
          .outlived(),
      ),
    ).toBe(keys)
  })
})
