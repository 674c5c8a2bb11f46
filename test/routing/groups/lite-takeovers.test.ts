import { expect, test } from 'vitest'
import { clientHash } from '../../../src/broker/consume/client-liveness.ts'
import { LiteTakeovers } from '../../../src/routing/groups/lite-takeovers.ts'
import type { GroupLinks } from '../../../src/routing/groups/api.ts'
import { QuietLogger, settle } from '../../support/simulated/manual-clock.ts'
import type { Calls } from '../../../src/routing/calls/calls.ts'
import { leaderCalls } from '../../support/simulated/test-calls.ts'

test('each reachable group hears of a takeover once, and does not pass it on', async () => {
  const directory = { groups: new Map(['a', 'down', 'b'].map((name) => [name, {}])) }
  const leaders = new Map<string, Calls>()
  const heard: unknown[] = []
  const open = (ownGroup: string): LiteTakeovers => {
    const links = {
      ownGroup,
      directory,
      calls: leaderCalls(leaders, ownGroup),
    } as unknown as GroupLinks
    return new LiteTakeovers(links, (taken) => void heard.push([ownGroup, taken]), new QuietLogger())
  }
  open('b')
  const taken = ['one', 'two'].map((name) => ({ client: clientHash(name), liteTopic: name }))
  open('a').announce(taken)
  await settle()
  expect(heard).toEqual([
    ['a', taken],
    ['b', taken],
  ])
})
