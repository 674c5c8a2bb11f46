/** Which standby is the relay, and when one is served directly, tick by tick. */
import { expect, test } from 'vitest'
import { encodeDetails } from '../../../src/dledger/membership/member-details.ts'
import { RelayPlan } from '../../../src/dledger/relay/relay-plan.ts'
import { neighboursOf, standbySites } from '../../../src/dledger/relay/standby-sites.ts'
import { QuietLogger } from '../../support/simulated/manual-clock.ts'

const COMMON = { peer: '', client: '', folderId: '', goal: 'standby', replaces: 0 }
const configurationOf = (...sites: string[]) => ({
  voters: [1],
  votersOutgoing: [],
  learners: sites.map((_, at) => at + 2),
  details: encodeDetails({
    highestId: 9,
    members: sites.map((site, at) => ({ ...COMMON, id: at + 2, site })),
  }),
})

/** The standbys 2 and 3 share a site. A tick is a second, the leader has 1000 entries, and entry 11 has `bytes`. */
function setUp({ spared = 0, bytes = 0 } = {}) {
  const [logger, head] = [new QuietLogger(), { configuration: configurationOf('b', 'b') }]
  const state = { 2: { matchIndex: 10 }, 3: { matchIndex: 10 } }
  const peers = () =>
    [2, 3].map((peer) => ({ peer, state: 'replicate', silentTicks: 0, nextIndex: 50, ...state[peer] }))
  const plan = new RelayPlan({
    raft: {
      head: () => ({ configuration: head }),
      status: () => ({ peers: peers(), lastIndex: 1_000 }),
    },
    log: { lastIndex: 1_000, isIndexInMemory: () => true, sizeOf: (index) => (index === 11 ? bytes : 0) },
    tickMs: 1_000,
    logger,
    spares: (peer) => peer === spared,
  })
  /** The relays of the two standbys after the ticks. */
  const tick = (count = 1, each = () => {}): unknown[] => {
    for (let at = 0; at < count; at++) {
      each()
      plan.tick(true)
    }
    return [plan.relayOf(2), plan.relayOf(3)]
  }
  return { plan, head, state, logger, tick }
}

test('a neighbour gets what the relay has, and replaces it only with more than the relay was sent', () => {
  const { plan, state, tick } = setUp()
  expect([...plan.tick(true)].flat()).toEqual([2, 1_000, 3, 10])
  state[3].matchIndex = 49
  expect(tick()).toEqual([undefined, 2])
  state[3].matchIndex = 50
  expect(tick()).toEqual([3, undefined])
  expect([plan.tick(false), plan.relayOf(2)]).toEqual([undefined, undefined])
})

test.each([[{ silentTicks: 1 }], [{ state: 'snapshot' }]])(
  'a standby with %j is no relay, and does not stall',
  (progress) => {
    const { state, logger, tick } = setUp()
    Object.assign(state[2], progress, { matchIndex: 5 })
    expect([tick(10, () => state[3].matchIndex++), logger.phrases]).toEqual([[3, undefined], []])
  },
)

test('a standby whose disk is spared is no relay', () => {
  expect(setUp({ spared: 2 }).tick()).toEqual([3, undefined])
})

test.each([
  [0, 5],
  [512_000, 7],
])(
  'a neighbour that does not get an entry of %i bytes is served directly after %i s, for a minute',
  (bytes, seconds) => {
    const { state, logger, tick } = setUp({ bytes })
    const advance = () => (state[2].matchIndex += 2)
    Object.assign(state[2], { matchIndex: 11, nextIndex: 1_000 })
    expect(tick(seconds, advance)).toEqual([undefined, 2])
    expect(tick(1, advance)).toEqual([undefined, undefined])
    tick(1, advance)
    const both = () => (advance(), (state[3].matchIndex += 1))
    expect([tick(59, both), tick(1, both)]).toEqual([
      [undefined, undefined],
      [undefined, 2],
    ])
    expect(logger.phrases).toHaveLength(1)
  },
)

test('the standbys are grouped by site, without a voter that is on its way out', () => {
  const configuration = configurationOf('b', 'c', 'b', 'b')
  expect(standbySites(configuration)).toEqual([[2, 4, 5], [3]])
  expect([neighboursOf(4, configuration), neighboursOf(1, configuration)]).toEqual([[2, 5], []])
  expect(standbySites({ ...configuration, votersOutgoing: [4] })).toEqual([[2, 5], [3]])
})

test('a standby that leaves its site is no longer limited', () => {
  const { plan, head } = setUp()
  plan.tick(true)
  head.configuration = configurationOf('b')
  expect([...plan.tick(true).keys()]).toEqual([2])
})
