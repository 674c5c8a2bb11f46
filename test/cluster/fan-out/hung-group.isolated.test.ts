/** The commands that succeed without a broker group, when that group hangs and is not yet known to be down. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { Aborter } from '../../../src/base/signal.ts'
import { deleteGroup } from '../../../src/cluster/fan-out/consumer-groups.ts'
import {
  createSubscription,
  deleteSubscription,
  updateSubscription,
} from '../../../src/cluster/fan-out/subscriptions.ts'
import { groupClients } from '../../../src/core/group-clients.ts'
import { callsOf } from '../../../src/rpc/protos.ts'
import { knownGroup } from '../../broker/machine/support/cluster.ts'

const REQUEST = { name: 'g', group: 'g', topic: 't', brokerGroups: [] }
const ANSWER = { subscription: { group: 'g', topic: 't' }, createdGroup: true }
const ANSWER_MS = 100
/** How long a healthy broker group waits for the hung one, when it pulls from it. */
const PULL_MS = 2_000

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

/** Runs a command on the groups `a`, `b` and `c`, of which `b` never answers. */
async function run(command, deadlineMs) {
  const endMs = Date.now() + deadlineMs
  const answer = (group, value, ms = ANSWER_MS) =>
    new Promise((resolve) => group === 'b' || setTimeout(resolve, ms, value))
  const links = {
    ownGroup: 'a',
    directory: { groups: new Map(['a', 'b', 'c'].map((name) => [name, knownGroup(name)])), version: 1 },
    isAvailable: () => true,
    callMethod: (group, path) => {
      const [, service, name] = path.split('/')
      const ms = name.startsWith('Delete') || name === 'CreateSubscription' ? PULL_MS : ANSWER_MS
      return answer(group, callsOf(service)[name].response.encode(ANSWER), ms)
    },
    calls: {
      toLeader: (_call, { from }, { group }) =>
        answer(group, ['b'], from.includes('b') ? PULL_MS : ANSWER_MS),
    },
  }
  const remainingMs = () => endMs - Date.now()
  const cluster = groupClients({ links, identity: undefined, signal: new Aborter(), remainingMs })
  const result = command(cluster, REQUEST).then(
    (reply) => ({ warnings: reply.warnings ?? reply.coverage.warnings, isInTime: remainingMs() >= 0 }),
    ({ message }) => ({ message }),
  )
  await vi.runAllTimersAsync()
  return result
}

test.for([
  [createSubscription, 'it copies the subscription when it returns'],
  [updateSubscription, 'it adopts the setting when it returns'],
  [deleteSubscription, 'it deletes the subscription when it returns'],
])('a subscription command succeeds with a warning before its deadline (%#)', async ([command, warning]) => {
  for (const deadlineMs of [4_600, 9_600, 14_600])
    expect(await run(command, deadlineMs)).toEqual({
      warnings: [expect.stringContaining(warning)],
      isInTime: true,
    })
})

test('the search for workers leaves time to delete a consumer group in the other broker groups', async () => {
  expect(await run(deleteGroup, 9_600)).toEqual({
    message: expect.stringMatching(/^the change is done in broker groups a, c, but not in broker group b \(/),
  })
})
