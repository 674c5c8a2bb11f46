import { expect, test } from 'vitest'
import { destinationTopic } from '../../../src/base/amqp/destination.ts'
import { topicOfAddress } from '../../../src/base/amqp/names.ts'
import { DESTINATION_KINDS } from '../../../src/base/attributes/topic.ts'
import { findDestination } from '../../../src/cli/protocols/destination-commands.ts'

test('a new destination has the name that clients mean by its address', () => {
  expect(destinationTopic('queue://a.b', 'queue').name).toBe('a|2Eb')
  for (const [address, cause] of [
    ['topic://a', 'names a JMS topic'],
    ['a.#', 'wildcard'],
    ['a::b', 'first consumer'],
    ['Consumer.a.VirtualTopic.b', 'first consumer'],
    ['a,b', 'composite'],
  ] as const)
    expect(() => destinationTopic(address, 'queue')).toThrow(cause)
})

test('an existing destination is found as clients find it, and never as the other kind', async () => {
  const { queue, topic, none } = DESTINATION_KINDS
  const kinds: Record<string, number> = { q: queue, t: topic, [topicOfAddress('a,b')]: none }
  const find = (address: string): Promise<string> =>
    findDestination(address, 'queue', async (name) => kinds[name])
  expect([await find('queue://q'), await find('a,b')]).toEqual(['q', 'a|2Cb'])
  await expect(find('t')).rejects.toThrow('t is a JMS topic')
  await expect(find('t::billing')).rejects.toThrow('amqp subscription')
  await expect(find('nope')).rejects.toThrow(/^JMS queue nope does not exist$/)
})
