import * as fc from 'fast-check'
import { generate, type IPublishPacket, type Packet, parser } from 'mqtt-packet'
import { describe, expect, test } from 'vitest'
import { decodePacket } from '../../../../src/frontends/mqtt/codec/decode.ts'
import {
  encodeAck,
  encodeConnectRefusal,
  encodeDisconnect,
  encodeFilterAck,
  encodePublishHead,
} from '../../../../src/frontends/mqtt/codec/encode.ts'
import { FrameReader } from '../../../../src/frontends/mqtt/codec/frame-reader.ts'
import { ProtocolFault, type Reason } from '../../../../src/frontends/mqtt/codec/packets.ts'
import { chunking, connects, damage, requests } from '../../../support/clients/mqtt-packets.ts'

function decoded(chunks: readonly Uint8Array[], version: 4 | 5) {
  const frames = new FrameReader()
  const packets = []
  for (const chunk of chunks) {
    frames.push(chunk)
    for (let frame = frames.next(1 << 20); frame !== undefined; frame = frames.next(1 << 20))
      packets.push(decodePacket(frame.first, frame.body, version))
  }
  return packets
}

function parsed(bytes: Uint8Array | undefined, protocolVersion: 4 | 5): Packet[] {
  const packets: Packet[] = []
  parser({ protocolVersion })
    .on('packet', (packet) => packets.push(packet))
    // What follows a damaged packet may be invalid.
    .on('error', () => undefined)
    .parse(Buffer.from(bytes ?? []))
  return packets
}

/** Byte arrays become hexadecimal, and undefined fields disappear. */
function plain(value: unknown): unknown {
  return JSON.parse(
    JSON.stringify(value, function (this: Record<string, unknown>, key, one: unknown) {
      const raw = this[key]
      return raw instanceof Uint8Array ? Buffer.from(raw).toString('hex') : one
    }),
  )
}

/** What the decoder must find in a packet. */
function meaningOf(packet: Packet, version: 4 | 5): object {
  const ofVersion = <Value>(value: Value): Value | undefined => (version === 5 ? value : undefined)
  const contentOf = ({ topic, qos, retain, payload, properties }: Partial<IPublishPacket>) => ({
    name: topic,
    qos,
    isRetained: retain,
    payload,
    expirySeconds: ofVersion(properties?.messageExpiryInterval),
    userProperties: Object.entries(ofVersion(properties?.userProperties) ?? {}),
  })
  const { cmd: type, messageId: packetId } = packet
  if (packet.cmd === 'publish')
    return {
      type,
      packetId: packet.qos === 0 ? 0 : packetId,
      alias: ofVersion(packet.properties?.topicAlias),
      ...contentOf(packet),
    }
  if (packet.cmd === 'unsubscribe') return { type, packetId, filters: packet.unsubscriptions }
  if (packet.cmd === 'subscribe') {
    const filters = packet.subscriptions.map(({ topic, qos, nl = false, rap = false, rh = 0 }) => ({
      text: topic,
      qos,
      noLocal: nl,
      retainAsPublished: rap,
      sendsRetained: ['always', 'ifNew', 'never'][rh],
    }))
    return { type, packetId, filters, identifier: ofVersion(packet.properties?.subscriptionIdentifier) ?? 0 }
  }
  if (packet.cmd !== 'connect') return { type, packetId }
  return {
    type,
    version,
    isLegacy: false,
    isBridge: false,
    clientId: packet.clientId,
    cleanStart: packet.clean,
    keepAliveSeconds: packet.keepalive,
    sessionExpirySeconds: ofVersion(packet.properties?.sessionExpiryInterval),
    receiveMaximum: ofVersion(packet.properties?.receiveMaximum) ?? 0xffff,
    packetBytesMax: ofVersion(packet.properties?.maximumPacketSize),
    userName: packet.username,
    password: packet.password,
    will: packet.will && contentOf(packet.will),
    willDelaySeconds: ofVersion(packet.will?.properties?.willDelayInterval) ?? 0,
  }
}

describe.each([4, 5] as const)('level %i', (version) => {
  const packets = fc.oneof(connects(version), requests(version), requests(version))
  const bytesOf = (packet: Packet): Buffer => generate(packet, { protocolVersion: version })
  const dialect = { version, packetBytesMax: Number.POSITIVE_INFINITY, wantsProblemText: true }

  test('it decodes what mqtt-packet encodes, however the bytes are cut', async () => {
    await fc.assert(
      fc.property(fc.array(packets, { maxLength: 5 }), chunking, (sent, cut) => {
        const found = decoded(cut(Buffer.concat(sent.map(bytesOf))), version)
        expect(plain(found)).toMatchObject(plain(sent.map((packet) => meaningOf(packet, version))) as object)
      }),
      { numRuns: 300 },
    )
  })

  test('a damaged packet is refused with a ProtocolFault, or mqtt-packet finds the same message in it', async () => {
    await fc.assert(
      fc.property(packets, damage, (packet, damaged) => {
        const bytes = damaged(bytesOf(packet))
        let found: ReturnType<typeof decoded> = []
        try {
          found = decoded([bytes], version)
        } catch (error) {
          expect(error).toBeInstanceOf(ProtocolFault)
        }
        const [first] = found
        if (first?.type !== 'publish') return
        expect(plain(parsed(bytes, version)[0])).toMatchObject(
          plain({ topic: first.name, qos: first.qos, payload: first.payload }) as object,
        )
      }),
      { numRuns: 2_000 },
    )
  })

  test('mqtt-packet finds a PUBLISH unchanged after it was passed on, except for its alias', async () => {
    const publishes = requests(version).filter(({ cmd }) => cmd === 'publish')
    await fc.assert(
      fc.property(publishes, (packet) => {
        const [found] = decoded([bytesOf(packet)], version)
        if (found?.type !== 'publish') throw new Error('it is a PUBLISH')
        const { name, payload } = found
        const head = encodePublishHead(dialect, {
          ...found,
          name: Buffer.from(name),
          isDuplicate: false,
          identifier: 0,
          payloadBytes: payload.length,
        })
        const [sent, passedOn] = [bytesOf(packet), Buffer.concat([head, payload])].map(
          (bytes) => parsed(bytes, version)[0] as IPublishPacket,
        )
        expect(plain({ ...passedOn, length: 0, properties: { ...passedOn?.properties } })).toEqual(
          plain({ ...sent, length: 0, properties: { ...sent?.properties, topicAlias: undefined } }),
        )
      }),
    )
  })
})

test.each([
  ['ill-formed UTF-8', '30050002c32800', 'malformed'],
  ['a surrogate', '30060003eda08000', 'malformed'],
  ['U+0000', '300400010000', 'malformed'],
  ['QoS 3', '3606000161000100', 'malformed'],
  ['DUP at QoS 0', '380400016100', 'malformed'],
  ['packet id 0', '3206000161000000', 'protocolError'],
  ['wrong reserved flags', '60020001', 'malformed'],
  ['a repeated property', '30080001610401000100', 'protocolError'],
  ['a property of another packet', '3006000161020b01', 'malformed'],
  ['an empty SUBSCRIBE', '8203000100', 'protocolError'],
  ['reserved subscription options', '820700010000016140', 'malformed'],
  ['Retain Handling 3', '820700010000016130', 'protocolError'],
  ['a length of five bytes', '308080808001', 'malformed'],
  ['a body in PINGREQ', 'c00100', 'malformed'],
  ['a packet of servers', 'd000', 'protocolError'],
  ['authentication data without a method', '101000044d51545405020000031600000000', 'protocolError'],
])('%s is refused', (_, hex, reason) => {
  expect(() => decoded([Buffer.from(hex, 'hex')], 5)).toThrow(expect.objectContaining({ reason }))
})

test('acknowledgements and DISCONNECT may omit their reason code and properties', () => {
  const found = decoded(
    [Buffer.from(['40020001', '5003000180', '700400019200', 'e000', 'e00104'].join(''), 'hex')],
    5,
  )
  expect(found).toMatchObject([0, 0x80, 0x92, 0, 4].map((code) => ({ code })))
})

test('user properties keep their order and their repeated names, and a byte order mark is kept', () => {
  const user = ['26000162000131', '260001610000', '26000162000132'].join('')
  const [found] = decoded([Buffer.from(`301a0003efbbbf14${user}`, 'hex')], 5)
  expect(plain(found)).toMatchObject({ name: '\ufeff', properties: user })
})

test('each packet gets only the reason codes that the standard allows in it', () => {
  const dialect = { version: 5, packetBytesMax: 100, wantsProblemText: true } as const
  const fault = (reason: Reason) => ({ reason, text: 'why' })
  const packets = [
    encodeDisconnect(dialect, fault('unavailable')),
    encodeDisconnect(dialect, fault('badCredentials')),
    encodeConnectRefusal(dialect, fault('shuttingDown')),
    encodeConnectRefusal(dialect, fault('takenOver')),
    encodeAck(dialect, 'puback', 1, fault('busy')),
  ].flatMap((bytes) => parsed(bytes, 5))
  expect(packets).toMatchObject(
    [0x89, 0x87, 0x88, 0x80, 0x97].map((reasonCode) => ({ reasonCode, properties: { reasonString: 'why' } })),
  )
})

test('a Reason String is left out if the client does not want it or cannot take it', () => {
  const outcomes = [1, { reason: 'notAuthorized', text: 'x'.repeat(50) }] as const
  for (const [packetBytesMax, wantsProblemText] of [
    [50, true],
    [100, false],
  ] as const) {
    const bytes = encodeFilterAck({ version: 5, packetBytesMax, wantsProblemText }, 'suback', 1, outcomes)
    expect([...bytes]).toEqual([0x90, 5, 0, 1, 0, 1, 0x87])
  }
})

test('the start of a packet does not keep the chunk in which it came', () => {
  const frames = new FrameReader()
  frames.push(
    Buffer.concat([
      generate({ cmd: 'publish', topic: 'a', payload: Buffer.alloc(60_000) } as Packet),
      Buffer.of(0x30, 0xff, 0xff, 0x3f),
    ]),
  )
  expect([frames.next(1 << 20)?.first, frames.next(1 << 21), frames.heldBytes]).toEqual([0x30, undefined, 4])
})

test('an outage closes on an MQTT 3.1.1 client without a refusal, so that the client reconnects', () => {
  const dialect = { version: 4, packetBytesMax: 100, wantsProblemText: false } as const
  const codeOf = (reason: Reason) => encodeConnectRefusal(dialect, { reason, text: 'why' })?.[3]
  expect([codeOf('unavailable'), codeOf('shuttingDown'), codeOf('busy')]).toEqual([undefined, undefined, 3])
})
