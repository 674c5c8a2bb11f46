/** Arbitrary packets of MQTT clients in the form of `mqtt-packet`, and ways to damage and cut their bytes. */
import * as fc from 'fast-check'
import type { Packet } from 'mqtt-packet'

const text = fc.string({ unit: 'binary', maxLength: 12 }).filter((one) => !one.includes('\0'))
const names = fc.oneof(
  fc.constantFrom('a', 'a/b', '/', '$x'),
  text.filter((one) => !/^$|[+#]/.test(one)),
)
const filters = fc.oneof(names, fc.constantFrom('#', 'a/+', '+/#', '$share/s/a', '$share/s/#'))
const bytes = fc.uint8Array({ maxLength: 200, size: 'max' }).map((one) => Buffer.from(one))
const qos = fc.constantFrom(0, 1, 2)
const messageId = fc.oneof(fc.integer({ min: 1, max: 3 }), fc.integer({ min: 1, max: 0xffff }))
const seconds = fc.integer({ min: 0, max: 0xffff_ffff })
const userProperties = fc.dictionary(fc.constantFrom('k', 'é', 'key'), text, { minKeys: 1 })
const some = (model: Record<string, fc.Arbitrary<unknown>>) => fc.record(model, { requiredKeys: [] })
const CONTENT = {
  payloadFormatIndicator: fc.boolean(),
  messageExpiryInterval: seconds,
  contentType: text,
  responseTopic: names,
  correlationData: bytes,
  userProperties,
}

export function connects(version: 4 | 5): fc.Arbitrary<Packet> {
  const will = fc.record({
    topic: names,
    payload: bytes,
    qos,
    retain: fc.boolean(),
    properties: some({ ...CONTENT, willDelayInterval: seconds }),
  })
  return fc.record(
    {
      cmd: fc.constant('connect'),
      protocolVersion: fc.constant(version),
      clientId: text.filter((one) => one !== ''),
      clean: fc.boolean(),
      keepalive: fc.nat(0xffff),
      username: text,
      properties: some({
        sessionExpiryInterval: seconds,
        receiveMaximum: messageId,
        maximumPacketSize: fc.integer({ min: 1 }),
        userProperties,
      }),
      password: bytes,
      will,
    },
    { requiredKeys: ['cmd', 'protocolVersion', 'clientId', 'clean', 'keepalive', 'username', 'properties'] },
  ) as fc.Arbitrary<Packet>
}

/** Every packet but CONNECT. */
export function requests(version: 4 | 5): fc.Arbitrary<Packet> {
  const options = version === 5 && { nl: fc.boolean(), rap: fc.boolean(), rh: qos }
  const publish = fc.record({
    cmd: fc.constant('publish'),
    topic: names,
    payload: bytes,
    qos,
    messageId,
    retain: fc.boolean(),
    properties: some({ ...CONTENT, topicAlias: fc.integer({ min: 1, max: 33 }) }),
  })
  return fc.oneof(
    { arbitrary: publish, weight: 5 },
    {
      arbitrary: fc.record({
        cmd: fc.constantFrom('puback', 'pubrec', 'pubrel', 'pubcomp'),
        messageId,
        reasonCode: fc.constant(0),
      }),
      weight: 3,
    },
    {
      arbitrary: fc.record({
        cmd: fc.constant('subscribe'),
        messageId,
        subscriptions: fc.array(fc.record({ topic: filters, qos, ...options }), {
          minLength: 1,
          maxLength: 3,
        }),
        properties: some({
          subscriptionIdentifier: fc.integer({ min: 1, max: 268_435_455 }),
          userProperties,
        }),
      }),
      weight: 3,
    },
    fc.record({
      cmd: fc.constant('unsubscribe'),
      messageId,
      unsubscriptions: fc.array(filters, { minLength: 1, maxLength: 3 }),
    }),
    fc.record({ cmd: fc.constantFrom('pingreq', 'pingreq', 'disconnect') }),
  ) as fc.Arbitrary<Packet>
}

/** Overwrites up to three bytes. */
export const damage = fc
  .array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 3 })
  .map((changes) => (whole: Buffer): Buffer => {
    const copy = Buffer.from(whole)
    for (const [at, byte] of changes) copy[at % copy.length] = byte
    return copy
  })

/** Cuts bytes into chunks, whose sizes repeat. */
export const chunking = fc
  .array(fc.integer({ min: 1, max: 400 }), { minLength: 1 })
  .map((sizes) => (whole: Buffer): Buffer[] => {
    const chunks: Buffer[] = []
    for (let at = 0; at < whole.length; at += chunks.at(-1)?.length ?? 0)
      chunks.push(whole.subarray(at, at + (sizes[chunks.length % sizes.length] ?? 1)))
    return chunks
  })
