/** The rules of the client port: each permission that a method asks for is necessary, and responses are filtered. */
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { authenticateCall } from '../../src/auth/grpc-caller.ts'
import { Principal } from '../../src/auth/principal.ts'
import type { AccessRules } from '../../src/auth/rule.ts'
import { encodeTransactionId } from '../../src/broker/machine/index.ts'
import type { TransactionId } from '../../src/broker/machine/transaction/transaction-id.ts'
import { messagingRules } from '../../src/frontends/grpc/access/messaging-rules.ts'
import { apacheAdminRules } from '../../src/frontends/grpc/admin/access-rules.ts'
import { SHARED_CALLS_RULES, STANDARD_RULES } from '../../src/member/client-port.ts'
import type { UnaryMethod } from '../../src/rpc/service.ts'
import { world as facadeWorld } from '../frontends/grpc/support/facade-world.ts'
import { ADMIN_RULES } from '../support/admin-services.ts'
import { grpcMember } from '../support/simulated/grpc-member.ts'
import { DEFINITIONS, type Definition, methodCases } from './support/methods.ts'
import { World } from './support/world.ts'

const RULES = new Map([
  ...messagingRules(),
  ...apacheAdminRules(),
  ...ADMIN_RULES,
  ...STANDARD_RULES,
  ...SHARED_CALLS_RULES,
])

function principalWith(entries: readonly string[]): Principal {
  const world = new World()
  world.put('ann', entries)
  const caller = authenticateCall(world.control, world.call('ann'))
  return caller instanceof Principal ? caller : expect.fail(caller.message)
}

function definitionOf(path: string): Definition {
  return DEFINITIONS.get(path) ?? expect.fail(`there is no method ${path}`)
}

async function isAllowed(
  rules: AccessRules,
  path: string,
  request: object,
  entries: readonly string[],
): Promise<boolean> {
  const requires = rules.get(path)?.requires
  if (requires === 'operation') return isAllowedByService(path, request, entries)
  if (typeof requires !== 'function') return expect.fail(`${path} asks for no permission`)
  const caller = principalWith(entries)
  return requires(definitionOf(path).requestSerialize(request)).every((one) => caller.may(one))
}

/** The messaging service audits every refusal. */
async function isAllowedByService(
  path: string,
  request: object,
  entries: readonly string[],
): Promise<boolean> {
  const { context, clock } = facadeWorld()
  const world = new World(undefined, true, clock)
  world.put('ann', entries)
  const { proxy, messaging } = grpcMember({ context, access: world.control })
  messaging.endPolls()
  const signed = world.call('ann')
  const metadata = (name: string) => (name === 'x-mq-client-id' ? 'client' : signed.metadata(name))
  const handle = proxy.methods.find((method) => method.path === path)?.handle as UnaryMethod
  await handle({ ...signed, metadata }, definitionOf(path).requestSerialize(request))
  return !world.records.some(({ result }) => result in world.control.audit.refusals)
}

function filtered(
  rules: AccessRules,
  path: string,
  request: object,
  response: object,
  entries: readonly string[],
): object {
  const { requestSerialize, responseSerialize, responseDeserialize } = definitionOf(path)
  const bytes = rules
    .get(path)
    ?.filter?.(responseSerialize(response), principalWith(entries), requestSerialize(request))
  return responseDeserialize(Buffer.from(bytes ?? []))
}

test('every method has a rule and a row in the reference, and only health is open', () => {
  const paths = [...DEFINITIONS.keys()]
  expect(paths.filter((path) => !RULES.has(path))).toEqual([])
  expect(
    paths.filter((path) => RULES.get(path)?.requires === 'open').map((path) => path.split('/')[1]),
  ).toEqual(['grpc.health.v1.Health', 'grpc.health.v1.Health'])
  const sections = readFileSync(
    new URL('../../docs/reference/permissions.md', import.meta.url),
    'utf8',
  ).split('\n### ')
  const undocumented = paths.filter((path) => {
    const [, service = '', method = ''] = path.split('/')
    const names = (section: string, prefix: string, name: string): boolean =>
      section.includes(prefix) && section.includes(`\`${name}\``)
    const qualified = `${service.replace('dledger.v1.', '')}/${method}`
    return !sections.some((one) => names(one, service, method) || names(one, 'dledger.v1', qualified))
  })
  expect(undocumented).toEqual([])
})

test('the grants of each case are sufficient, and each is necessary', async () => {
  const wrong: string[] = []
  for (const { path, needs, request } of methodCases(1)) {
    if (typeof needs === 'string') {
      const rule = SHARED_CALLS_RULES.has(path) ? 'operation' : needs
      if (RULES.get(path)?.requires !== rule) wrong.push(`${path} does not require ${needs}`)
      continue
    }
    if (!(await isAllowed(RULES, path, request, needs))) wrong.push(`${path} needs more`)
    for (const dropped of needs) {
      if (
        await isAllowed(
          RULES,
          path,
          request,
          needs.filter((one) => one !== dropped),
        )
      )
        wrong.push(`${path} without ${dropped}`)
    }
  }
  expect(wrong).toEqual([])
})

test('a filter that can match retained messages of a denied topic is refused, and Sub does not read them', async () => {
  for (const method of ['ListRetained', 'DeleteRetained']) {
    const allowed = (filter: string): Promise<boolean> =>
      isAllowed(RULES, `/dledger.v1.Mqtt/${method}`, { filter }, ['All *', '!All Topic:private'])
    const filters = ['public/#', 'private/a', '+/a', '#', '', '%DLQ%g/a']
    expect(await Promise.all(filters.map(allowed))).toEqual([true, false, false, false, false, false])
  }
  expect(await isAllowed(RULES, '/dledger.v1.Mqtt/GetRetained', { name: 't/a' }, ['Sub Topic:t'])).toBe(false)
})

test('a query by id alone is refused to a user with one denied topic', async () => {
  const request = { messageId: 'M1' }
  for (const path of [
    '/dledger.v1.Query/GetMessage',
    '/dledger.v1.Query/TraceMessage',
    '/apache.rocketmq.v2.Admin/QueryMessage',
  ]) {
    expect(await isAllowed(RULES, path, request, ['All *', '!All Topic:private'])).toBe(false)
  }
})

test('a transaction belongs to the topic in its id', async () => {
  const allowed = (method: string, topicId: number): Promise<boolean> => {
    const transactionId = encodeTransactionId({ topicId, transaction: 1 } as TransactionId)
    return isAllowed(RULES, `/dledger.v1.Transactions/${method}`, { transactionId }, ['All Topic:t'])
  }
  expect(
    await Promise.all([allowed('Show', 7), allowed('End', 7), allowed('Show', 8), allowed('End', 8)]),
  ).toEqual([true, true, false, false])
})

test('an append that names two ledgers is judged by the one that it reaches', async () => {
  const path = '/dledger.v1.Ledger/AppendStream'
  const { requestSerialize } = definitionOf(path)
  const both = Buffer.concat(
    ['mine', 'theirs'].map((ledger) => requestSerialize({ ledger, entries: [Buffer.from('x')] })),
  )
  const requires = RULES.get(path)?.requires
  expect(typeof requires === 'function' && requires(both)).toMatchObject([{ resource: { name: 'theirs' } }])
})

test('traces, topics, forwards and subscriptions hide the groups and topics of others', () => {
  const own = ['Get Topic:t', 'Get Group:mine']
  const rows = [{ group: 'mine' }, { group: 'theirs' }]
  expect(
    filtered(RULES, '/dledger.v1.Query/TraceMessage', {}, { groups: rows, events: rows }, own),
  ).toMatchObject({
    groups: [{ group: 'mine' }],
    events: [{ group: 'mine' }],
  })
  expect(
    filtered(RULES, '/dledger.v1.Admin/DescribeTopic', {}, { groups: ['mine', 'theirs'] }, own),
  ).toMatchObject({ groups: ['mine'] })
  expect(
    filtered(RULES, '/dledger.v1.Admin/ListForwards', {}, { forwards: [{ from: 't', to: 'theirs' }] }, own),
  ).toEqual({ forwards: [] })
  const delayed = { topics: [{ topic: 't' }, { topic: 'theirs' }] }
  expect(filtered(RULES, '/dledger.v1.Query/CountDelayedMessages', {}, delayed, own)).toMatchObject({
    topics: [{ topic: 't' }],
  })
  const subscriptionInfo = rows.map(({ group }) => ({ group: { name: group } }))
  const ofTopic = { topic: { name: 't' } }
  expect(
    filtered(
      apacheAdminRules(),
      '/apache.rocketmq.v2.Admin/ListSubscription',
      ofTopic,
      { subscriptionInfo },
      own,
    ),
  ).toMatchObject({
    subscriptionInfo: [{ group: { name: 'mine' } }],
  })
  const clientSubscriptionInfo = subscriptionInfo.map((one) => ({ subscriptionInfo: one }))
  expect(
    filtered(
      RULES,
      '/apache.rocketmq.v2.Admin/DescribeSubscription',
      ofTopic,
      { clientSubscriptionInfo },
      own,
    ),
  ).toMatchObject({
    clientSubscriptionInfo: [{ subscriptionInfo: { group: { name: 'mine' } } }],
  })
})
