import { expect, test } from 'vitest'
import { encodeFastjson } from '../../../../src/frontends/classic/codec/fastjson.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'
import { REPLACEMENT_MS, ROUNDS } from '../../../../src/frontends/classic/consumer/lost-pulls.ts'
import { ConsumerHarness, FakeConnection } from './harness.ts'

const GO = { language: 'GO', version: 317 }
const JAVA_4_9_8 = { language: 'JAVA', version: 409 }
const JAVA_5_1_3 = { language: 'JAVA', version: 439 }
const NOTICE = { code: RequestCode.NOTIFY_CONSUMER_IDS_CHANGED, fields: { consumerGroup: 'g' } }

/** Consumer `a` of one topic, whose `idle` connection to member 2 carries only heartbeats. */
async function setUp(kind: Parameters<typeof ConsumerHarness.start>[0], library: typeof GO) {
  const group = await ConsumerHarness.start(kind)
  const idle = new FakeConnection(2)
  const consumer = {
    groupName: 'g',
    consumeType: 'CONSUME_PASSIVELY',
    messageModel: 'CLUSTERING',
    subscriptionDataSet: [{ topic: 't', subString: '*', subVersion: 1 }],
  }
  const body = encodeFastjson({ clientID: 'a', consumerDataSet: [consumer] })
  await group.ask({ code: RequestCode.HEART_BEAT, body, ...library }, idle)
  idle.received.length = 0
  const isListed = async (connection: FakeConnection): Promise<boolean> => {
    const request = { code: RequestCode.GET_CONSUMER_LIST_BY_GROUP, fields: NOTICE.fields, ...library }
    const reply = await group.ask(request, connection)
    const { consumerIdList } = JSON.parse(reply.body.toString()) as { consumerIdList: string[] }
    expect(consumerIdList).toHaveLength(1)
    return consumerIdList.includes('a')
  }
  const wait = (ms: number): Promise<void> =>
    group.sim.finish(group.sim.clock.sleep(ms, new AbortController().signal))
  return { idle, isListed, wait, lose: () => group.member(2).restartLostPulls() }
}

test.each([
  ['members', GO],
  ['external', GO],
  ['external', JAVA_4_9_8],
] as const)(
  'with %s id 0, %o drops its queues on a new connection and gets them back',
  async (kind, library) => {
    const { idle, isListed, wait, lose } = await setUp(kind, library)
    lose()
    await wait(2_000)
    expect(idle.received.length).toBeGreaterThan(3)
    const replacement = new FakeConnection(2)
    for (let round = 1; round <= ROUNDS; round++) {
      expect(await isListed(replacement)).toBe(false)
      await wait(50)
      expect(replacement.received.splice(0)).toEqual([NOTICE])
    }
    expect(await isListed(replacement)).toBe(true)
  },
)

test('a connection from before the loss, or from long after it, is answered as always', async () => {
  const { isListed, wait, lose } = await setUp('members', GO)
  const earlier = new FakeConnection(2)
  expect(await isListed(earlier)).toBe(true)
  lose()
  expect(await isListed(earlier)).toBe(true)
  await wait(REPLACEMENT_MS)
  expect(await isListed(new FakeConnection(2))).toBe(true)
})

test.each([
  ['members', JAVA_4_9_8, [NOTICE]],
  ['external', JAVA_5_1_3, [NOTICE]],
  [undefined, GO, []],
] as const)('with %s id 0, %o keeps its queues', async (kind, library, notices) => {
  const { idle, isListed, wait, lose } = await setUp(kind, library)
  lose()
  await wait(1_000)
  expect(idle.received).toEqual(notices)
  expect(await isListed(new FakeConnection(2))).toBe(true)
})
