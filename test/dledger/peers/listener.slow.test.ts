import { connect, type Socket } from 'node:net'
import { describe, expect, test } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import type { Clock } from '../../../src/base/ports.ts'
import { frameOf } from '../../support/peer-frame.ts'
import { FrameKind, FrameParser, linkHash } from '../../../src/dledger/peers/frame-codec.ts'
import {
  decodeHelloReply,
  encodeHello,
  GREETING_MS,
  type Hello,
  type HelloReply,
} from '../../../src/dledger/peers/greeting-codec.ts'
import { PENDING_SOCKETS_MAX } from '../../../src/dledger/peers/listener.ts'
import { A, B, identityOf, type Member, Net, until } from './harness.ts'
import { elapse, steppedClock } from '../../support/simulated/stepped-clock.ts'

/** Somebody who speaks bytes to a member: what it heard, and whether the member ended the connection. */
class PendingSocket {
  readonly socket: Socket
  replies: HelloReply[] = []
  closed = false

  constructor(member: Member) {
    this.socket = connect(member.transport.port, '127.0.0.1')
    const parser = new FrameParser(
      {
        frame: (kind, body) => {
          if (kind === FrameKind.helloReply) this.replies.push(decodeHelloReply(body))
        },
      },
      4096,
    )
    this.socket.on('data', (chunk: Buffer) => parser.push(chunk))
    this.socket.on('error', () => undefined)
    this.socket.on('close', () => (this.closed = true))
  }

  say(bytes: Uint8Array | string): this {
    this.socket.write(bytes)
    return this
  }
}

function helloFrame(change: Partial<Hello> = {}, link?: number): Uint8Array {
  const hello: Hello = {
    protocolVersion: 1,
    clusterId: 'test',
    group: 'g',
    fromId: A,
    toId: B,
    channel: 'raft',
    ...identityOf(A),
    version: '',
    ...change,
  }
  const bound = link ?? linkHash(hello.clusterId, hello.group, hello.fromId, hello.toId)
  return frameOf(FrameKind.hello, bound, encodeHello(hello))
}

function isFence(event: Member['events'][number]): boolean {
  return (
    event.type === 'refused' && event.refused === 'own' && event.code === 'superseded' && event.folderRefused
  )
}

const link = linkHash('test', 'g', A, B)
const raftFrame = frameOf(FrameKind.raft, link, new Uint8Array([1]))

/** After whatever happened, members still come in. */
async function stillListens(member: Member): Promise<void> {
  const before = member.raft.length
  const good = new PendingSocket(member).say(helloFrame())
  await until(() => good.replies.length === 1, 'a good greeting is answered')
  expect(good.replies[0]).toMatchObject({ accepted: true, folderId: 'folder-2', startCount: 1 })
  good.say(raftFrame)
  await until(() => member.raft.length === before + 1, 'its message comes')
  good.socket.destroy()
}

describe('who comes in', () => {
  test.each<[string, Uint8Array | string]>([
    ['HTTP/1', 'GET / HTTP/1.1\r\nHost: broker\r\n\r\n'],
    ['TLS', new Uint8Array([22, 3, 1, 2, 0, 1, 0, 1, 252, 3, 3, ...new Uint8Array(40)])],
    ['HTTP/2', 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'],
    ['zeros', new Uint8Array(100)],
    ['a Raft frame before the greeting', raftFrame],
    ['a sign of life before the greeting', frameOf(FrameKind.alive, link, new Uint8Array())],
    ['a greeting that is no protobuf', frameOf(FrameKind.hello, link, new Uint8Array(50).fill(0xff))],
    ['a greeting of 5 KB', frameOf(FrameKind.hello, link, new Uint8Array(5000))],
    ['a greeting that is bound to others than it names', helloFrame({}, 42)],
  ])('%s is cut off, and the listener lives on', async (_what, bytes) => {
    await using net = await Net.of(A, B)
    const b = await net.start(B, { silenceMs: 60_000 })
    const pendingSocket = new PendingSocket(b).say(bytes)
    await until(() => pendingSocket.closed, 'it is cut off')
    expect(pendingSocket.replies).toEqual([])
    expect(b.greetings).toEqual([])
    await stillListens(b)
  })

  test.each<[string, Partial<Hello>, RegExp]>([
    ['cluster', { clusterId: 'prod' }, /^This is cluster "test", not "prod"/],
    ['group', { group: 'h' }, /^This is group "g", not "h"/],
    ['member', { toId: nodeId(7) }, /^This is member 2, not 7/],
    ['sender', { fromId: nodeId(7) }, /^Member 7 does not belong/],
    ['protocol version', { protocolVersion: 2 }, /^Peer protocol version 2/],
  ])(
    'a greeting for another %s is refused with the sentence that says so',
    async (_what, change, sentence) => {
      await using net = await Net.of(A, B)
      const b = await net.start(B)
      const pendingSocket = new PendingSocket(b).say(helloFrame(change)).say(raftFrame)
      await until(() => pendingSocket.closed, 'it is cut off')
      expect(pendingSocket.replies).toHaveLength(1)
      expect(pendingSocket.replies[0]).toMatchObject({ accepted: false, folderRefused: false })
      expect(pendingSocket.replies[0]?.reason).toMatch(sentence)
      expect(b.raft).toEqual([])
      expect(b.greetings).toEqual([])
      await stillListens(b)
    },
  )

  test.each([
    ['whose data directory this branch refuses', {}],
    ['that this branch has removed', { fromId: nodeId(9) }],
    ['that knows this address under another id', { toId: nodeId(9) }],
  ])('a member of a successor %s fences this member, and is not refused for good', async (_, change) => {
    await using net = await Net.of(A, B)
    const b = await net.start(B)
    b.judge = () => ({ accepted: false, reason: 'another folder', folderRefused: true })
    const pendingSocket = new PendingSocket(b).say(helloFrame({ clusterId: 'test.r1-0123abcd', ...change }))
    await until(() => pendingSocket.closed, 'it is cut off')
    expect(pendingSocket.replies).toMatchObject([{ accepted: false, folderRefused: false }])
    expect(b.events.filter(isFence)).toHaveLength(1)
  })

  test('a successor of another group fences nothing', async () => {
    await using net = await Net.of(A, B)
    const b = await net.start(B)
    const pendingSocket = new PendingSocket(b).say(helloFrame({ clusterId: 'test.r1-0123abcd', group: 'h' }))
    await until(() => pendingSocket.closed, 'it is cut off')
    expect(b.events.filter(isFence)).toEqual([])
  })

  test('a fenced member fences its peers, which the successor has not reached', async () => {
    await using net = await Net.of(A, B)
    const [a, b] = [await net.start(A), await net.start(B)]
    await until(() => a.transport.connected(B, 'raft'), 'they are connected')
    new PendingSocket(b).say(helloFrame({ clusterId: 'test.r1-0123abcd', fromId: nodeId(9) }))
    await until(() => a.events.some(isFence), 'the peer is fenced')
    expect(a.events.find(isFence)).toMatchObject({ reason: expect.stringContaining('"test.r1-0123abcd"') })
  })

  test('frames that come while the greeting is judged end the connection', async () => {
    await using net = await Net.of(A, B)
    const b = await net.start(B)
    let verdict: () => void = () => undefined
    b.judge = () => new Promise((resolve) => (verdict = () => resolve({ accepted: true })))
    const pendingSocket = new PendingSocket(b).say(helloFrame())
    await until(() => b.greetings.length === 1, 'it is judged')
    pendingSocket.say(raftFrame)
    await until(() => pendingSocket.closed, 'it is cut off')
    verdict()
    b.judge = () => ({ accepted: true })
    await stillListens(b)
    expect(b.raft).toHaveLength(1)
  })

  test('after the greeting, frames of other kinds or links end the connection', async () => {
    await using net = await Net.of(A, B)
    const b = await net.start(B)
    const wrong = [
      frameOf(FrameKind.call, link, new Uint8Array(6)),
      frameOf(FrameKind.hello, link, new Uint8Array(6)),
      frameOf(FrameKind.raft, linkHash('test', 'g', B, A), new Uint8Array(6)),
    ]
    for (const frame of wrong) {
      const pendingSocket = new PendingSocket(b).say(helloFrame())
      await until(() => pendingSocket.replies.length === 1, 'it is greeted')
      pendingSocket.say(frame)
      await until(() => pendingSocket.closed, 'it is cut off')
    }
    await until(() => b.events.filter((event) => event.type === 'down').length === 3, 'all ends are told')
    expect(b.events.flatMap((event) => (event.type === 'down' ? [event.ending] : []))).toEqual([
      'broken',
      'broken',
      'broken',
    ])
    expect(b.raft).toEqual([])
  })

  test('a newer connection of the same member and channel takes the place of the older one', async () => {
    await using net = await Net.of(A, B)
    const b = await net.start(B)
    const first = new PendingSocket(b).say(helloFrame())
    await until(() => first.replies.length === 1, 'the first is in')
    const other = new PendingSocket(b).say(helloFrame({ channel: 'call' }))
    await until(() => other.replies.length === 1, 'another channel is in')
    expect(first.closed).toBe(false)
    const second = new PendingSocket(b).say(helloFrame())
    await until(() => second.replies.length === 1 && first.closed, 'the second is in, the first is out')
    expect(b.events).toContainEqual(expect.objectContaining({ type: 'down', ending: 'replaced' }))
    second.say(raftFrame)
    await until(() => b.raft.length === 1, 'its message comes')
    expect(other.closed).toBe(false)
  })

  test('an older connection that is judged later does not take the place of a newer one', async () => {
    await using net = await Net.of(A, B)
    const b = await net.start(B)
    const verdicts: (() => void)[] = []
    b.judge = () => new Promise((resolve) => verdicts.push(() => resolve({ accepted: true })))
    const older = new PendingSocket(b).say(helloFrame())
    await until(() => verdicts.length === 1, 'the older is judged')
    const newer = new PendingSocket(b).say(helloFrame())
    await until(() => verdicts.length === 2, 'the newer is judged')
    verdicts[1]?.()
    await until(() => newer.replies.length === 1, 'the newer is in')
    verdicts[0]?.()
    await until(() => older.closed, 'the older is out')
    newer.say(raftFrame)
    await until(() => b.raft.length === 1, 'the newer is still in')
  })

  test('a stranger that leaves while it is judged never counts as connected', async () => {
    await using net = await Net.of(A, B)
    const b = await net.start(B)
    let verdict: () => void = () => undefined
    b.judge = () => new Promise((resolve) => (verdict = () => resolve({ accepted: true })))
    const pendingSocket = new PendingSocket(b).say(helloFrame())
    await until(() => b.greetings.length === 1, 'it is judged')
    pendingSocket.socket.resetAndDestroy()
    await elapse(20)
    verdict()
    b.judge = () => ({ accepted: true })
    await stillListens(b)
    expect(b.events.filter((event) => event.type === 'up')).toHaveLength(1)
  })

  test('sockets that say nothing are closed after three seconds', async () => {
    const waiting: { ms: number; run: () => void }[] = []
    const clock: Clock = {
      ...steppedClock,
      timer: (ms, run) => {
        waiting.push({ ms, run })
        return () => undefined
      },
    }
    await using net = await Net.of(A, B)
    const b = await net.start(B, { clock })
    const mute = new PendingSocket(b)
    const half = new PendingSocket(b).say(helloFrame().subarray(0, 30))
    const timers = (): typeof waiting => waiting.filter(({ ms }) => ms === GREETING_MS)
    await until(() => timers().length === 2, 'both came in')
    expect([mute.closed, half.closed]).toEqual([false, false])
    for (const { run } of timers()) run()
    await until(() => mute.closed && half.closed, 'both are cut off')
  })

  test('at the limit of strangers the oldest makes room, so members still come in', async () => {
    await using net = await Net.of(A, B)
    const patient: Clock = {
      ...steppedClock,
      timer: (ms, run) => (ms === GREETING_MS ? () => undefined : steppedClock.timer(ms, run)),
    }
    const b = await net.start(B, { clock: patient })
    const mute: PendingSocket[] = []
    for (let i = 0; i < PENDING_SOCKETS_MAX + 10; i++) {
      const pendingSocket = new PendingSocket(b)
      mute.push(pendingSocket)
      await until(() => pendingSocket.socket.readyState === 'open', 'it is connected')
    }
    await until(() => mute.filter((pendingSocket) => pendingSocket.closed).length === 10, 'ten are cut off')
    expect(mute.slice(0, 10).every((pendingSocket) => pendingSocket.closed)).toBe(true)
    await stillListens(b)
    for (const pendingSocket of mute) pendingSocket.socket.destroy()
  })
})
