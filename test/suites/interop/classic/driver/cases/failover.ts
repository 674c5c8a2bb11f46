/** A change of leader under load. */
import { must, pause } from '../../../driver/case.ts'
import { eventually, mustEqual, numbered } from '../checks.ts'
import type { Case } from '../scenario.ts'

const TRANSFERS = 3

export const FAILOVER: readonly Case[] = [
  {
    name: 'leader-transfer',
    about:
      'No send fails while leadership moves three times, and an orderly consumer receives every message once, in order.',
    needs: ['native'],
    when: 'alone',
    async run(s) {
      const topic = await s.topic()
      const [producer, consumer] = await Promise.all([
        s.producer(topic),
        s.consumer(topic, { kind: 'orderly' }),
      ])
      const transfers = { running: true }
      const send = async (key: string): Promise<string[]> => {
        const sent: string[] = []
        while (transfers.running) {
          const body = `${key}-${sent.length}`
          // The Java library does not retry a send with a selector.
          await producer.send(body, { mode: 'selector', key })
          sent.push(body)
          await pause(20)
        }
        return sent
      }
      const transfer = async (): Promise<void> => {
        try {
          await eventually(() => must(consumer.received.length > 0, 'the consumer has not started'))
          for (let n = 0; n < TRANSFERS; n++) {
            const index = n % s.groupCount
            const group = s.cluster.groups.group(index)
            const leader = await group.leader()
            await s.cluster.groups.cli(
              index,
              'member',
              'transfer',
              String((leader.id % group.members.length) + 1),
            )
            await pause(1_000)
          }
        } finally {
          transfers.running = false
        }
      }
      const keys = numbered('key', 4)
      const [sent] = await Promise.all([Promise.all(keys.map(send)), transfer()])
      await eventually(() => must(consumer.received.length >= sent.flat().length, 'messages are missing'))
      const received = keys.map((key) =>
        consumer.received.map(({ body }) => body).filter((body) => body.startsWith(key)),
      )
      mustEqual(received, sent, 'the messages of each key')
    },
  },
]
