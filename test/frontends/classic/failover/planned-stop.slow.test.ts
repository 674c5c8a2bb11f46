import { expect, test } from 'vitest'
import type { Logger } from '../../../../src/base/ports.ts'
import { parseBrokerConfig } from '../../../../src/config/config-file.ts'
import type { Handler } from '../../../../src/frontends/classic/api.ts'
import { withAliasAnswers } from '../../../../src/frontends/classic/failover/alias.ts'
import { drainClassicClients } from '../../../../src/frontends/classic/failover/planned-stop.ts'
import { advertisedAddresses } from '../../../../src/frontends/classic/failover/route-presence.ts'
import { steppedClock } from '../../../support/simulated/stepped-clock.ts'

const ignore = (): void => undefined
const logger: Logger = { debug: ignore, info: ignore, warn: ignore, error: ignore, child: () => logger }

test.each([
  ['hands over and waits while clients are connected', 1, true, ['leave', 'hand over']],
  ['does not wait without clients', 0, true, ['leave']],
  ['does not wait without a majority to take over', 1, false, ['leave']],
])('a stopping member %s', async (_, connections, hasSuccessors, expected) => {
  const steps: string[] = []
  const hurry = new AbortController()
  const member = {
    leaveRoutes: () => void steps.push('leave'),
    handOver: async () => {
      steps.push('hand over')
      hurry.abort()
    },
    connections: () => connections,
    hasSuccessors: () => hasSuccessors,
  }
  await drainClassicClients(member, { drainMs: 600_000, clock: steppedClock, logger }, hurry.signal)
  expect(steps).toEqual(expected)
})

test('the alias leaves sends alone and intercepts the requests of tools', () => {
  const handlers = [310, 202].map(
    (code): Handler => ({ code, at: 'leader', permissions: () => [], handle: () => ({ code: 0 }) }),
  )
  expect(withAliasAnswers(handlers).map((handler) => handlers.includes(handler))).toEqual([true, false])
})

test('port 0 is advertised as the bound port', () => {
  const text =
    'id: 1\ndata: /d\nmembers: [{id: 1, client: "a:1", peer: "a:2"}]\nremoting: {listen: 0, aliasPort: 9}'
  const { remoting } = parseBrokerConfig(text, 'member.yaml')
  expect(remoting && advertisedAddresses(remoting, 7)).toEqual({
    address: 'a:7',
    stableAddress: '',
    aliasAddress: 'a:9',
  })
})
