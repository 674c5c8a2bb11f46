import { expect, test } from 'vitest'
import { browseMessages } from '../../../src/cluster/fan-out/messages.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { Prng } from '../../../src/base/prng.ts'
import { TopicFollower } from '../../../src/cli/consumers/topic-follower.ts'
import type { BrowseMessagesRequest } from '../../../src/rpc/generated/query-types.ts'

test.each([1, 2, 3, 4, 5, 6])(
  'each new message of two groups is read once while calls fail: seed %i',
  async (seed) => {
    const prng = new Prng(seed)
    /** The store times of each group's one queue. The tail starts at time 1. */
    const groups = new Map([
      ['a', [0]],
      ['b', [0]],
    ])
    let isFaulty = true
    const fails = () => isFaulty && prng.below(3) === 0
    const on = (group: string) => ({
      group,
      async query(_: string, { next, beginMs = 0, messagesMax }: BrowseMessagesRequest) {
        if (fails()) throw new BrokerError('NO_LEADER', 'no leader')
        const rest = (groups.get(group) ?? [])
          .map((storedMs, queueOffset) => ({ queueId: 0, queueOffset, storedMs, body: new Uint8Array() }))
          .filter((one) => one.storedMs >= beginMs && one.queueOffset >= (next[0]?.offset ?? 0))
        const messages = rest.splice(0, messagesMax)
        return {
          messages,
          next: rest.slice(0, 1).map(({ queueOffset }) => ({ queueId: 0, offset: queueOffset })),
        }
      },
    })
    const follower = new TopicFollower({
      async describe() {
        const queues = [...groups]
          .filter(([name]) => name === 'a' || !fails())
          .map(([brokerGroup, { length }]) => ({ brokerGroup, queueId: 0, minOffset: 0, nextOffset: length }))
        return { summary: { createdMs: 0 }, queues, liteTopics: [] } as never
      },
      browse: (request) =>
        browseMessages(
          { directory: { groups }, on } as never,
          { brokerGroups: [], next: [], ...request } as never,
        ),
      filter: { tags: '', sql: '' },
      fromMs: undefined,
      nowMs: 1,
    })
    const read: number[] = []
    let sent = 0
    for (let round = 0; round < 40; round++) {
      isFaulty = round < 15
      const poll = await follower
        .poll()
        .catch((error: unknown) => (error instanceof BrokerError ? undefined : Promise.reject(error)))
      read.push(...(poll?.messages.map(({ storedMs }) => storedMs) ?? []))
      for (let left = isFaulty ? prng.below(100) : 0; left > 0; left--)
        groups.get(prng.pick(['a', 'b']))?.push(++sent)
    }
    expect(read.sort((a, b) => a - b)).toEqual(Array.from({ length: sent }, (_, at) => at + 1))
  },
)
