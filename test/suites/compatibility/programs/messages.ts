/** The bytes and properties that a consumer of each protocol receives from a producer of each protocol. */
import { vi } from 'vitest'
import { WAIT } from '../../../../harness/wait.ts'
import type { Run } from '../run.ts'
import { PROTOCOLS, type Received, type Sample, TOPIC } from './protocols.ts'
import { createTopic } from './topics.ts'

const SAMPLES: Readonly<Record<string, Sample>> = {
  text: { body: Buffer.from('café 订单'), tag: 'paid', properties: { region: 'eu' } },
  bytes: { body: Buffer.from([0, 1, 2, 0xef, 0xbb, 0xbf, 255]), properties: {} },
  'odd properties': {
    body: Buffer.from('a'),
    properties: { 'ce-source': 'team%2Fapp', 'a.b': ' 订单 ', Quoted: '"a"', number: '007', mark: '\uFEFFa' },
  },
  'an empty property': { body: Buffer.from('a'), properties: { empty: '' } },
  'a reserved property': { body: Buffer.from('a'), properties: { KEYS: 'a b' } },
  'an empty body': { body: Buffer.alloc(0), properties: {} },
  '1 MiB': { body: Buffer.alloc(2 ** 20, 'abc'), properties: {} },
}

/** Consumers receive in order, so the message with this name ends the wait for those that a protocol leaves out. */
const LAST = 'last'

export async function observeMessages(run: Run): Promise<void> {
  const { member } = await run.startBroker()
  await createTopic(member, TOPIC)
  const clients = []
  for (const [protocol, connect] of Object.entries(PROTOCOLS)) {
    const received: Received[] = []
    clients.push({ protocol, received, ...(await connect(run, member, (message) => received.push(message))) })
  }

  for (const { protocol, send } of clients) {
    for (const [name, sample] of Object.entries(SAMPLES)) {
      const sent = `${name} over ${protocol}`
      run.record(sent, { result: await send(named(sent, sample)) })
    }
  }
  await clients[0]?.send(named(LAST, { body: Buffer.from('a'), properties: {} }))

  for (const { protocol, received, poll } of clients) {
    const hasLast = (): boolean => received.map(nameOf).includes(LAST)
    if (poll === undefined) await vi.waitUntil(hasLast, WAIT)
    else while (!hasLast()) await poll()
    for (const message of received) run.record(`${nameOf(message)}, read over ${protocol}`, message)
  }
}

/** MQTT subscribers receive the messages of other protocols under `originMqttTopic`. */
function named(name: string, sample: Sample): Sample {
  return { ...sample, properties: { ...sample.properties, sample: name, originMqttTopic: `${TOPIC}/a` } }
}

function nameOf({ properties }: Received): string {
  return String(properties['sample'])
}
