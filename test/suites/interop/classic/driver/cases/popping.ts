/** Consumers that the broker balances, which pull or pop. */
import { query } from '../../../../../../harness/clients/classic-calls.ts'
import { RemotingClient } from '../../../../../../src/frontends/classic/client.ts'
import { encodeFastjson } from '../../../../../../src/frontends/classic/codec/fastjson.ts'
import { RequestCode } from '../../../../../../src/frontends/classic/codes.ts'
import { pause, until } from '../../../driver/case.ts'
import { mustEqual, mustReceive, numbered, QUIET_MS, WAIT_MS_MAX } from '../checks.ts'
import type { Case, Consumer, Scenario } from '../scenario.ts'

/** Clients store their offsets every 5 s, the first time 10 s after they start. */
const OFFSETS_STORED_MS = 16_000

export const POPPING: readonly Case[] = [
  {
    name: 'assignment',
    about: 'Two consumers with `setClientRebalance(false)` divide the queues of all broker groups.',
    needs: ['pop'],
    async run(s) {
      const topic = await s.topic()
      const producer = await s.producer(topic)
      const first = await s.consumer(topic, { brokerRebalance: true })
      const second = await s.consumer(topic, { brokerRebalance: true, group: first.group })
      await pause(4 * QUIET_MS)
      await producer.sendAll(numbered('m', 32))
      const both = {
        get received() {
          return [...first.received, ...second.received]
        },
      }
      await mustReceive(both, numbered('m', 32), 'the group')
      mustEqual([first.received.length, second.received.length], [16, 16], 'the shares')
    },
  },
  {
    name: 'pop',
    about:
      'A running consumer switches from pull to pop and back. It repeats nothing and gets the retries of both modes.',
    needs: ['pop'],
    async run(s) {
      const topic = await s.topic()
      const producer = await s.producer(topic)
      const consumer = await s.consumer(topic, { brokerRebalance: true, maxRetries: 16 })
      const bodies: string[] = []
      for (const [phase, mode] of ['PULL', 'POP', 'PULL'].entries()) {
        await setMode(s, topic, consumer, mode)
        await pause(2 * QUIET_MS)
        const [sent, failing] = [numbered(`m${phase}`, 16), `failing${phase}`]
        await producer.sendAll(sent)
        if (phase === 0) await pause(OFFSETS_STORED_MS)
        await producer.send({ body: failing, properties: { fail: '1' } })
        bodies.push(...sent, failing)
        await until(WAIT_MS_MAX, () => consumer.received.some(({ body }) => body === failing))
        await pause(QUIET_MS)
      }
      const retries = (): number => consumer.received.length - bodies.length
      await until(WAIT_MS_MAX, () => retries() >= 3)
      await pause(QUIET_MS)
      const expected = [...bodies, 'failing0', 'failing1', 'failing2']
      mustEqual(consumer.received.map(({ body }) => body).sort(), expected.sort(), 'the deliveries')
      const popped = consumer.received.filter(({ properties }) => properties['POP_CK'] !== undefined)
      mustEqual(popped.length, 17, 'popped deliveries')
    },
  },
]

/** What `mqadmin setConsumeMode -c` does. */
async function setMode(s: Scenario, topic: string, { group }: Consumer, mode: string): Promise<void> {
  const body = encodeFastjson({ topic, consumerGroup: group, mode, popShareQueueNum: 0 })
  const brokers = await query(s.cluster.nameServer, { code: RequestCode.GET_BROKER_CLUSTER_INFO })
  const masters = [...brokers.matchAll(/[{,]"?0"?:"([^"]+)"/g)]
  mustEqual(masters.length, s.groupCount, 'the masters')
  for (const [, address = ''] of masters) {
    using client = await RemotingClient.connect(address, { user: s.cluster.users?.superUser })
    const reply = await client.request({ code: RequestCode.SET_MESSAGE_REQUEST_MODE, body })
    mustEqual([reply.code, reply.remark], [0, ''], 'the answer to setConsumeMode')
  }
}
