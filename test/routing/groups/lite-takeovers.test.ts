import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { clientHash } from '../../../src/broker/consume/client-liveness.ts'
import { LiteTakeovers } from '../../../src/routing/groups/lite-takeovers.ts'
import type { GroupLinks } from '../../../src/routing/groups/api.ts'
import { QuietLogger, settle } from '../../support/manual-clock.ts'

type Handler = Parameters<GroupLinks['answer']>[1]

test('each reachable group hears of a takeover once, and does not pass it on', async () => {
  const directory = { groups: new Map(['a', 'down', 'b'].map((name) => [name, {}])) }
  const handlers = new Map<string, Handler>()
  const heard: unknown[] = []
  const open = (ownGroup: string): LiteTakeovers => {
    const links = {
      ownGroup,
      directory,
      answer: (_kind: number, handler: Handler) => handlers.set(ownGroup, handler),
      call: async (group: string, _kind: number, request: Uint8Array[]) => {
        const handler = handlers.get(group)
        if (handler === undefined) throw new BrokerError('NO_LEADER', 'the group is down')
        return Buffer.concat(await handler(ownGroup, Buffer.concat(request), new AbortController().signal))
      },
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
