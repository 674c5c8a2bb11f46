import { expect, test } from 'vitest'
import { InvariantError } from '../../../../src/base/assert.ts'
import { logPosition, queueOffset } from '../../../../src/base/brand.ts'
import {
  COMMITS_MAX,
  isSmallReply,
  SMALL_CLAIMS_MIN,
  SMALL_REPLY_BYTES_MAX,
  SmallClaims,
} from '../../../../src/broker/consume/receive/small-claims.ts'
import { parseFilter } from '../../../../src/broker/filter/parse-filter.ts'
import { bodyText, groupRequest, message, SimBroker } from '../../../support/simulated/sim-broker.ts'
import type { ReceiveRequest } from '../../../../src/broker/leader-port.ts'

test.each([1, 100, 5_000])(
  '%i queued subscriptions are served in order, within a bounded number of commits',
  (count) => {
    const claims = new SmallClaims<number>()
    let inProgress = 0
    const start = (): void => {
      claims.started()
      inProgress++
    }
    while (claims.isOpen) start()
    expect(inProgress).toBe(SMALL_CLAIMS_MIN)
    for (let n = 0; n < count; n++) claims.defer(n)
    const served: number[] = []
    for (let commit = 0; commit <= COMMITS_MAX; commit++) {
      const ending = inProgress
      inProgress = 0
      for (let n = 0; n < ending; n++) {
        claims.ended((next) => {
          served.push(next)
          start()
        })
      }
    }
    expect(served).toEqual(Array.from({ length: count }, (_, n) => n))
  },
)

test('a subscription is queued once, and only behind a claim in progress', () => {
  const claims = new SmallClaims<string>()
  expect(() => claims.defer('a')).toThrow(InvariantError)
  claims.started()
  claims.defer('a')
  expect(() => claims.defer('a')).toThrow(InvariantError)
})

test.each([
  [[100], true],
  [[], false],
  [[100, 100, 100], false],
  [[SMALL_REPLY_BYTES_MAX - 1, 1], false],
])('a reply for three messages with the sizes %j is small: %s', (sizes, isSmall) => {
  const chosen = sizes.map((size, n) => ({
    queue: 1,
    offset: queueOffset(n),
    pointer: { position: logPosition(n), size, tagHash: 0 },
  }))
  expect(isSmallReply(chosen, 3)).toBe(isSmall)
})

/** Twice as many topics as small claims may be in progress, each with one message and a consumer group. */
async function crowded(
  first: Partial<ReceiveRequest> = {},
): Promise<{ readonly sim: SimBroker; readonly topics: readonly string[] }> {
  const sim = await SimBroker.start()
  const topics = Array.from({ length: 2 * SMALL_CLAIMS_MIN }, (_, n) => `t${n}`)
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 9)))
  await sim.finish(Promise.all(topics.map((topic) => sim.admin.createTopic(topic, 1, 2))))
  await sim.finish(Promise.all(topics.map((topic) => sim.receive({ topic, ...first }))))
  await sim.finish(Promise.all(topics.map((topic) => sim.broker.operations.send(message(topic, 'a')))))
  return { sim, topics }
}

test('a deferred reply carries the messages that arrived meanwhile', async () => {
  const { sim, topics } = await crowded()
  const polls = topics.map((topic) => sim.receive({ topic }))
  while (sim.broker.receivers.parked < topics.length) await Promise.resolve()
  const sends = topics.map((topic) => sim.broker.operations.send(message(topic, 'b')))
  const replies = await sim.finish(Promise.all(polls))
  await sim.finish(Promise.all(sends))
  expect(replies.map((reply) => reply.map(bodyText).toSorted().join(''))).toEqual(
    topics.map((_, n) => (n < SMALL_CLAIMS_MIN ? 'a' : 'ab')),
  )
})

test('full replies are never deferred', async () => {
  const { sim, topics } = await crowded()
  const before = sim.broker.machine.appliedIndex
  await sim.finish(Promise.all(topics.map((topic) => sim.receive({ topic, messagesMax: 1 }))))
  expect(sim.broker.machine.appliedIndex).toBe(before + 1)
})

test('a claim whose messages were read from the disk for a filter is not deferred', async () => {
  const filter = parseFilter('sql', 'color IS NULL')
  const { sim: before, topics } = await crowded({ filter })
  await before.finish(before.broker.close())
  const sim = await SimBroker.start({ after: before })
  await sim.run(3_000, 1_000)
  const index = sim.broker.machine.appliedIndex
  const replies = await sim.finish(Promise.all(topics.map((topic) => sim.receive({ topic, filter }))))
  expect(replies.map((reply) => reply.length)).toEqual(topics.map(() => 1))
  expect(sim.broker.machine.appliedIndex).toBe(index + 1)
})

test('a poll whose time ends while it is deferred gets its messages', async () => {
  const { sim, topics } = await crowded()
  const polls = topics.map((topic) => sim.receive({ topic, pollUntilMono: sim.clock.mono() }))
  while (sim.broker.receivers.parked < topics.length) await Promise.resolve()
  const replies = await sim.finish(Promise.all(polls))
  expect(replies.map((reply) => reply.length)).toEqual(topics.map(() => 1))
})
