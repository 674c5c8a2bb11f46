/** AMQP frames: round trips, agreement with rhea, and refusals. */
import * as fc from 'fast-check'
import frames from 'rhea/lib/frames.js'
import message from 'rhea/lib/message.js'
import terminus from 'rhea/lib/terminus.js'
import filter from 'rhea/lib/filter.js'
import { describe, expect, test } from 'vitest'
import { decodeControl, decodePerformative, decodeSasl } from '../../../../src/frontends/amqp/codec/decode.ts'
import {
  encodeControl,
  encodeFrame,
  encodeSasl,
  HEARTBEAT,
  TRANSFER_HEAD_BYTES_MAX,
} from '../../../../src/frontends/amqp/codec/encode.ts'
import { FrameReader, PROTOCOL_HEADER } from '../../../../src/frontends/amqp/codec/frame-reader.ts'
import { type Performative, UINT_MAX } from '../../../../src/frontends/amqp/codec/performatives.ts'
import { FRAME_BYTES_MAX } from '../../../../src/base/amqp/amqp-limits.ts'
import { DESCRIPTOR } from '../../../../src/base/amqp/descriptors.ts'
import { AmqpWriter } from '../../../../src/base/amqp/writer.ts'
import { hex, performatives, saslBodies } from '../../../support/clients/amqp-frames.ts'

function readerOf(...chunks: Uint8Array[]): FrameReader {
  const reader = new FrameReader()
  for (const chunk of chunks) reader.push(chunk)
  return reader
}

describe('round trips', () => {
  test('of performatives, with their channel and payload', async () => {
    await fc.assert(
      fc.property(performatives, fc.nat(0xffff), fc.uint8Array(), (performative, channel, bytes) => {
        const payload = performative.type === 'transfer' ? bytes : new Uint8Array(0)
        const frame = readerOf(encodeFrame(channel, performative, payload.length), payload).next(
          FRAME_BYTES_MAX,
        )
        expect(frame).toMatchObject({ isSasl: false, channel })
        expect(decodePerformative(frame.body)).toEqual({ performative, payload })
      }),
      { numRuns: 300 },
    )
  })

  test('of SASL frames', async () => {
    await fc.assert(
      fc.property(saslBodies, (body) => {
        const frame = readerOf(encodeSasl(body)).next(FRAME_BYTES_MAX)
        expect([frame.isSasl, decodeSasl(frame.body)]).toEqual([true, body])
      }),
    )
  })

  test('of messages to a coordinator, whatever sections come first', () => {
    const discharge = { type: 'discharge', txnId: hex('07'), fail: true } as const
    expect(encodeControl({ type: 'declare' })).toEqual(hex('005377 005331 45'))
    expect(encodeControl(discharge)).toEqual(hex('005377 005332 c0 05 02 a00107 41'))
    expect(decodeControl(hex('005370 45 005377 005331 45'))).toEqual({ type: 'declare' })
    expect(decodeControl(encodeControl(discharge))).toEqual(discharge)
    expect(() => decodeControl(hex('005375 a000'))).toThrow('unexpected end')
  })

  test('the largest head of a transfer is within its bound', () => {
    const tag = new Uint8Array(32)
    const numbers = { handle: UINT_MAX, deliveryId: UINT_MAX, messageFormat: UINT_MAX, rcvSettleMode: 1 }
    const state = { type: 'transactional', txnId: tag, outcome: { type: 'accepted' } } as const
    const head = encodeFrame(0, { type: 'transfer', ...numbers, deliveryTag: tag, state, aborted: false })
    expect(head.length).toBeLessThanOrEqual(TRANSFER_HEAD_BYTES_MAX)
  })
})

describe('rhea', () => {
  const windows = { nextOutgoingId: 1, incomingWindow: 2_000, outgoingWindow: 3 }
  const extensions = { offeredCapabilities: ['a', 'b'], desiredCapabilities: ['c', 'd'] }
  const node = {
    address: 'a',
    durable: 2,
    expiryPolicy: 'never',
    timeout: 9,
    dynamic: true,
    capabilities: ['x', 'y'],
  }
  const snakeCase = (fields: object): Record<string, unknown> =>
    Object.fromEntries(
      Object.entries(fields).map(([name, value]) => [
        name.replace(/[A-Z]/g, (c) => `_${c.toLowerCase()}`),
        value,
      ]),
    )
  const fromRhea = (performative: unknown): Performative =>
    decodePerformative(frames.write_frame(frames.amqp_frame(0, performative)).subarray(8)).performative
  const toRhea = (performative: Performative) =>
    frames.read_frame(Buffer.from(encodeFrame(0, performative))).performative

  test.each([
    {
      type: 'open',
      containerId: 'c',
      hostname: 'h',
      maxFrameSize: 512,
      channelMax: 7,
      idleTimeOut: 30_000,
      ...extensions,
    },
    { type: 'begin', remoteChannel: 4, ...windows, handleMax: 9, ...extensions },
    {
      type: 'flow',
      nextIncomingId: 4,
      ...windows,
      handle: 5,
      deliveryCount: 6,
      linkCredit: 7,
      available: 8,
      drain: true,
      echo: false,
    },
    {
      type: 'transfer',
      handle: 1,
      deliveryId: 300,
      messageFormat: 0,
      settled: false,
      more: true,
      rcvSettleMode: 1,
      resume: false,
      aborted: true,
    },
    { type: 'detach', handle: 1, closed: true },
  ] as const)('agrees on the fields of $type', (performative) => {
    const { type, ...fields } = performative
    expect(fromRhea(frames[type](snakeCase(fields)))).toMatchObject(performative)
    const theirs = toRhea(performative)
    for (const [name, value] of Object.entries(snakeCase(fields))) expect(theirs[name], name).toEqual(value)
  })

  test('agrees on an attach with its termini and a selector', () => {
    const fields = {
      name: 'n',
      handle: 3,
      sndSettleMode: 1,
      rcvSettleMode: 0,
      initialDeliveryCount: 5,
      maxMessageSize: 2 ** 40,
      ...extensions,
    }
    const source = { ...node, distributionMode: 'copy', outcomes: ['p', 'q'] }
    const attach = fromRhea(
      frames.attach({
        ...snakeCase(fields),
        role: true,
        source: terminus.source({ ...snakeCase(source), filter: filter.selector('a = 1') }).described(),
        target: terminus.target(snakeCase(node)).described(),
      }),
    )
    const filters = [
      {
        name: 'jms-selector',
        descriptor: DESCRIPTOR.selectorFilter,
        value: { type: 'string', value: 'a = 1' },
      },
    ]
    expect(attach).toMatchObject({
      ...fields,
      role: 'receiver',
      source: { ...source, filters },
      target: node,
    })
    const echoed = terminus.unwrap(toRhea(attach).source)
    for (const [name, value] of Object.entries(snakeCase(source))) expect(echoed[name], name).toEqual(value)
    expect(echoed.filter['jms-selector'].value).toBe('a = 1')
  })

  test('agrees on outcomes and errors', () => {
    const state = message.modified({ delivery_failed: true, undeliverable_here: false }).described()
    expect(fromRhea(frames.disposition({ role: false, first: 1, last: 2, settled: true, state }))).toEqual({
      type: 'disposition',
      role: 'sender',
      first: 1,
      last: 2,
      settled: true,
      state: { type: 'modified', deliveryFailed: true, undeliverableHere: false },
    })
    const error = { condition: 'amqp:not-found', description: 'no such topic' }
    expect(fromRhea(frames.close({ error }))).toEqual({ type: 'close', error })
    const { condition, description } = toRhea({ type: 'end', error }).error
    expect({ condition, description }).toEqual(error)
  })
})

describe('decoding', () => {
  test('takes symbolic descriptors, a single symbol for an array, and the defaults of omitted fields', () => {
    const writer = new AmqpWriter().raw(hex('00')).symbol('amqp:open:list').list().string('c')
    for (let field = 0; field < 6; field++) writer.null()
    expect(decodePerformative(writer.symbol('only').end().done()).performative).toMatchObject({
      type: 'open',
      maxFrameSize: UINT_MAX,
      channelMax: 0xffff,
      offeredCapabilities: ['only'],
    })
  })

  test.each([
    ['005310 45', 'the mandatory field container-id is missing'],
    ['005341 45', 'expected a performative, found the descriptor 0x41'],
    ['005318 45 40', 'unexpected bytes after close'],
    ['005316 c0 03 01 a100', 'expected unsigned integer, found string'],
    [
      `005314 c0 26 03 43 43 a021 ${'00'.repeat(33)}`,
      'a delivery tag or transaction id has at most 32 bytes',
    ],
    ['005315 c0 12 05 41 43 40 40 005334 c0 07 02 a000 005334 45', 'unexpected end of input'],
    [
      '005315 c0 11 05 41 43 40 40 005334 c0 07 02 a000 005334 45',
      'expected an outcome, found the descriptor 0x34',
    ],
  ])('refuses %s', (digits, text) => {
    expect(() => decodePerformative(hex(digits))).toThrow(
      expect.objectContaining({ condition: 'amqp:decode-error', message: text }),
    )
  })
})

describe('the frame reader', () => {
  test('reads protocol headers between frames, heartbeats, and extended headers', () => {
    const extended = hex('0000000d 03 00 0102 ffffffff 45')
    const reader = readerOf(
      PROTOCOL_HEADER.sasl,
      HEARTBEAT,
      PROTOCOL_HEADER.amqp,
      extended,
      hex('414d5150 00000901'),
    )
    expect([reader.header(), reader.next(512)?.body, reader.header()]).toEqual(['sasl', hex(''), 'amqp'])
    expect(reader.next(512)).toEqual({ isSasl: false, channel: 0x102, body: hex('45') })
    expect([reader.header(), reader.header(), reader.heldBytes]).toEqual(['unsupported', undefined, 0])
  })

  test.each([
    ['00000201 02 00 0000', 'at most 512'],
    ['00000007 02 00 0000', 'invalid size'],
    ['00000010 01 00 0000', 'data offset'],
    ['00000010 05 00 0000', 'data offset'],
    ['00000010 02 02 0000', 'unknown frame type'],
  ])('refuses the head %s before its body arrives', (digits, text) => {
    expect(() => readerOf(hex(digits)).next(512)).toThrow(text)
  })

  test('a frame that arrives byte by byte takes few buffers, none larger than twice what has arrived', () => {
    const frame = Buffer.concat([
      encodeFrame(0, { type: 'transfer', handle: 0 }, 20_000),
      Buffer.alloc(20_000),
    ])
    const reader = new FrameReader()
    const sizes = new Set<number>()
    const wrong = [...frame.subarray(0, -1)].findIndex((byte, at) => {
      reader.push(Uint8Array.of(byte))
      sizes.add(reader.heldBytes)
      return reader.next(FRAME_BYTES_MAX) !== undefined || reader.heldBytes > 2 * (at + 1)
    })
    reader.push(frame.subarray(-1))
    expect([wrong, reader.next(FRAME_BYTES_MAX)?.body.length]).toEqual([-1, frame.length - 8])
    expect(sizes.size).toBeLessThan(20)
  })
})
