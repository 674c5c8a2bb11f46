/** Options of the configuration that change what clients may do: topics made when they are asked for, and far delays. */
import type { Producer } from 'rocketmq-client-nodejs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Group } from '../../harness/group.ts'
import type { Member } from '../../harness/member.ts'
import { sleep } from '../../harness/wait.ts'
import { DrainingConsumer, startProducer, until } from '../../jepsen-like/workloads/official-client.ts'
import { cli } from './programs.ts'

const DELAY = 3
const MINUTE_MS = 60_000
const DAY_MS = 24 * 60 * MINUTE_MS
const DELAY_MS_MAX = 40 * DAY_MS

let group: Group
let follower: Member

beforeAll(async () => {
  const config = { topics: { autoCreate: true }, messages: { delayMsMax: DELAY_MS_MAX } }
  group = await Group.start({ config })
  follower = group.others(await group.healthy())[0] as Member
})

afterAll(() => group.close())

test('a topic is made when a producer first asks for it, and takes its messages', async ({
  onTestFinished,
}) => {
  await expect(follower.admin.describeTopic('fresh')).rejects.toThrow()
  const producer = await startProducer(follower.endpoint, 'fresh')
  onTestFinished(() => producer.shutdown())
  await producer.send({ topic: 'fresh', body: Buffer.from('one') })
  const consumer = await DrainingConsumer.start(follower.endpoint, 'fresh', 'drain')
  onTestFinished(() => consumer.stop())
  await until('it came', 20_000, () => consumer.bodies().has('one'))
})

test('a message may be due in 40 days, waits and can be recalled; one that is due later is refused', async ({
  onTestFinished,
}) => {
  await follower.admin.call('CreateTopic', { name: 'later', messageType: DELAY })
  const producer = await startProducer(follower.endpoint, 'later')
  onTestFinished(() => producer.shutdown())
  const consumer = await DrainingConsumer.start(follower.endpoint, 'later', 'drain-later')
  onTestFinished(() => consumer.stop())

  const farthest = await sendIn(producer, DELAY_MS_MAX - MINUTE_MS)
  await expect(sendIn(producer, DELAY_MS_MAX + MINUTE_MS)).rejects.toThrow('40012')
  await expect(sendIn(producer, 41 * DAY_MS)).rejects.toThrow('40012')

  // A timer of more than 2^31 ms that is set at once would fire at once.
  await sleep(2_000)
  expect([...consumer.bodies()]).toEqual([])
  expect(await producer.recallMessage('later', farthest)).toMatchObject({ messageId: expect.any(String) })
})

test('config set overrides the file on every member without a restart, until config unset', async ({
  onTestFinished,
}) => {
  const config = async (...args: string[]): Promise<string> =>
    (await cli('config', ...args, '-e', follower.endpoint)).text
  const producer = await startProducer(follower.endpoint, 'later')
  onTestFinished(() => producer.shutdown())
  expect(await config('set', 'messages.delayMsMax', '1h', 'topics.autoCreate=no')).toMatch(
    /messages.delayMsMax +1h +set/,
  )
  await expect(sendIn(producer, DAY_MS)).rejects.toThrow('40012')
  expect((await cli('produce', 'unknown', 'x', '-e', follower.endpoint)).text).toContain('does not exist')
  expect(await config('unset', 'messages.delayMsMax', 'topics.autoCreate')).toMatch(
    /topics.autoCreate +true +file/,
  )
  await sendIn(producer, DAY_MS)
})

async function sendIn(producer: Producer, delayMs: number): Promise<string> {
  const deliveryTimestamp = new Date(Date.now() + delayMs)
  const receipt = await producer.send({ topic: 'later', body: Buffer.from('far'), deliveryTimestamp })
  return receipt.recallHandle ?? ''
}
