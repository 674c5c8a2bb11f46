import { describe, expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { CLIENT_SEEN, CONTACT } from '../../../src/messaging/clients/client-life.ts'
import { RELEASE } from '../../../src/messaging/consume/claim-reports.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import { GROUP, headFor, v2, world, type World } from '../../frontends/grpc/support/facade-world.ts'
import { runLeaderCall, serveOperation } from '../../frontends/grpc/support/leader-call.ts'
import { receiptAt } from '../../frontends/grpc/support/receive-world.ts'

const CLIENT_ID = 'host@1@0@abc'

async function run(method: string, at: World, type: string, message: object): Promise<number> {
  const request = v2(type).encode(message)
  const [reply] = await runLeaderCall(at.context, headFor(method), request, new AbortController().signal)
  return v2<{ status: { code: number } }>('HeartbeatResponse').decode(reply).status.code
}

describe('a heartbeat', () => {
  test('of a consumer is a contact of its group', async () => {
    const at = world()
    const message = { group: { name: 'billing' }, clientType: 2 }
    expect(await run('heartbeat', at, 'HeartbeatRequest', message)).toBe(Code.OK)
    expect(at.operations.contacts).toEqual([['billing', [], CLIENT_ID]])
  })

  test('of a producer, or of a client that no settings came from, is OK', async () => {
    const at = world()
    expect(await run('heartbeat', at, 'HeartbeatRequest', { clientType: 1 })).toBe(Code.OK)
    expect(at.operations.contacts).toEqual([])
  })

  test('of an illegal group is refused', async () => {
    const beat = run('heartbeat', world(), 'HeartbeatRequest', { group: { name: 'a b' } })
    expect(await beat).toBe(Code.ILLEGAL_CONSUMER_GROUP)
  })
})

describe('a termination', () => {
  test.each([
    [{ group: { name: 'billing' } }, 'billing'],
    [{}, null],
    [{ group: { name: '' } }, null],
  ])('of %o gives back what the client holds', async (message, group) => {
    const at = world()
    expect(await run('notifyTermination', at, 'NotifyClientTerminationRequest', message)).toBe(Code.OK)
    expect(at.operations.terminations).toEqual([[CLIENT_ID, group]])
  })
})

test('settings are a contact of the group with each of its topics', async () => {
  const at = world()
  await serveOperation(at.context, CONTACT, { group: 'billing', topics: ['orders', 'returns'] })
  expect(at.operations.contacts).toEqual([['billing', ['orders', 'returns'], CLIENT_ID]])
})

test('a contact leaves out a topic whose route is unavailable, but hides no other failure', async () => {
  const contactWith = (failure: Error) => {
    const cluster = { reads: () => undefined, groups: { routeOf: () => Promise.reject(failure) } }
    const request = { group: 'billing', topics: ['orders'] }
    return CONTACT.route({ cluster }, { request, client: {}, deadline: {}, encode: () => 'answered' })
  }
  expect(await contactWith(new BrokerError('NO_LEADER', 'silent'))).toBe('answered')
  await expect(contactWith(new TypeError('defect'))).rejects.toThrow('defect')
})

test('claims that no client got are released', async () => {
  const at = world()
  await serveOperation(at.context, RELEASE, {
    group: '',
    handles: [{ receipt: receiptAt(5), issuer: undefined }],
  })
  expect(at.operations.releases).toEqual([[receiptAt(5)]])
})

test('what a receive holds whose answer was lost is released by the key of the receive', async () => {
  const at = world()
  const { groupId, ...claim } = receiptAt(5, GROUP.id)
  at.view.held.set(String(headFor('release').requestKey), [claim])
  for (const group of [GROUP.name, 'nobody'])
    await serveOperation(at.context, RELEASE, { group, handles: [] })
  expect(at.operations.releases).toEqual([[{ ...claim, groupId }]])
})

test('a sign of life does nothing else', async () => {
  const at = world()
  await serveOperation(at.context, CLIENT_SEEN, {})
  expect(at.operations.contacts).toEqual([])
})

test('every call shows that its client lives, except its goodbye', async () => {
  const at = world()
  await run('sendMessage', at, 'SendMessageRequest', {})
  await serveOperation(at.context, CLIENT_SEEN, {})
  await run('notifyTermination', at, 'NotifyClientTerminationRequest', {})
  expect(at.operations.seen).toEqual([CLIENT_ID, CLIENT_ID])
})
