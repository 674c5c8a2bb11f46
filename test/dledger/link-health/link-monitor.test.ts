import { expect, test } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import { BUSY_BYTES_PER_TICK } from '../../../src/dledger/link-health/inbound-link.ts'
import {
  LinkMonitor,
  PADDING_BYTES,
  type PeerConnections,
} from '../../../src/dledger/link-health/link-monitor.ts'
import { decodeKeepalive, encodeKeepalive } from '../../../src/dledger/peers/keepalive-codec.ts'
import { QuietLogger } from '../../support/simulated/manual-clock.ts'

const PEER = nodeId(2)
const PLAIN = {
  sender: 7,
  tick: 0,
  wantsPadding: false,
  impairedBytesPerTick: undefined,
  isProbation: false,
  wasPaused: false,
  isRecovering: false,
  isIdle: false,
  isRotating: false,
}

class Wire {
  isDrained = true
  bytes = 0
  body: Uint8Array = new Uint8Array()
  readonly sent: Buffer[] = []

  takeArrivals() {
    return { bytes: this.bytes, keepalive: decodeKeepalive(this.body), hasData: true }
  }

  countAsSent() {}

  countAsReceived() {}

  sendKeepalive(body: readonly Uint8Array[]) {
    this.sent.push(Buffer.concat(body))
  }

  get paddedCount() {
    return this.sent.filter(({ length }) => length > PADDING_BYTES).length
  }
}

/** A member with two connections to `PEER`, and one to member 3 that always works. */
function member() {
  const logger = new QuietLogger()
  const monitor = new LinkMonitor(1, 250, logger)
  const wires = { beat: new Wire(), bulk: new Wire(), other: new Wire() }
  let tick = 2 ** 32 - 5
  const run = (
    ticks: number,
    { lag = 0, isSilent = false, bytes = 100, hasBulk = true, says = {}, elapsedMs = 749 } = {},
  ) => {
    const { beat, bulk, other } = wires
    for (const end = tick + ticks; tick < end; tick++) {
      const body = (at: number) =>
        isSilent ? new Uint8Array() : encodeKeepalive({ ...PLAIN, tick: at, ...says })
      Object.assign(beat, { body: body(tick) })
      Object.assign(bulk, { body: lag === Infinity ? new Uint8Array() : body(tick - lag), bytes })
      other.body = encodeKeepalive({ ...PLAIN, tick })
      const own = hasBulk ? bulk : undefined
      const third = [nodeId(3), { slots: [other], bulk: other }] as const
      monitor.tick(
        new Map<typeof PEER, PeerConnections>([[PEER, { slots: [beat, own], bulk: own }], third]),
        elapsedMs,
      )
    }
    return monitor.impairmentOf(PEER)
  }
  return { monitor, wires, logger, run }
}

test('a link is impaired after five late ticks, and recovers after sixteen timely ones in a row', () => {
  const { run, monitor, logger, wires } = member()
  run(10, { bytes: 400 })
  expect(run(4, { lag: 3 })).toBeUndefined()
  expect(monitor.isSound(PEER)).toBe(true)
  expect(run(1, { lag: 3 })).toEqual({ inbound: 150, outbound: undefined })
  expect(monitor.perSecond(150)).toBe(600)
  expect(monitor.isSound(PEER)).toBe(false)
  expect(decodeKeepalive(wires.beat.sent.at(-1) as Buffer)).toMatchObject({
    tick: 15,
    impairedBytesPerTick: 150,
  })
  run(15)
  run(1, { lag: 3 })
  expect(run(15)).toMatchObject({ inbound: 150 })
  expect(run(1)).toBeUndefined()
  run(2)
  expect(logger.phrases).toEqual(['link from peer is impaired'])
  expect(logger.events).toEqual([{ peer: 2, phrase: 'link from peer has recovered' }])
})

test.each([
  ['a short queue', { lag: 2 }],
  ['a long queue on a fast link', { lag: 20, bytes: BUSY_BYTES_PER_TICK }],
  ['a peer that does not number its keepalives', { isSilent: true }],
  ['a peer that lacks CPU time', { lag: 20, says: { wasPaused: true } }],
  ['a connection that has never existed', { hasBulk: false }],
])('%s impairs no link', (_, traffic) => {
  expect(member().run(50, traffic)).toBeUndefined()
})

test('a connection that never delivers anything impairs its link', () => {
  expect(member().run(8, { lag: Infinity })).toBeDefined()
})

test('a paused member tells its peers, and gives its connections time to return', () => {
  const { run, wires } = member()
  run(1, { elapsedMs: 750 })
  expect(run(18, { lag: 3 })).toBeUndefined()
  expect(run(1, { lag: 3 })).toBeDefined()
  expect(wires.beat.sent.filter((body) => decodeKeepalive(body)?.wasPaused)).toHaveLength(8)
})

test('occasional stalls do not add up, but frequent ones do', () => {
  const { run } = member()
  const stalls = (timely: number) => [1, 2, 3].map(() => run(timely) ?? run(4, { lag: 3 })).at(-1)
  expect(stalls(4)).toBeUndefined()
  expect(stalls(3)).toBeDefined()
})

test('a silent peer is neither sound nor impaired, and its connections get time to return', () => {
  const { run, monitor } = member()
  run(1)
  run(3, { isSilent: true })
  expect(monitor.isSound(PEER)).toBe(true)
  run(1, { isSilent: true })
  expect(monitor.isSound(PEER)).toBe(false)
  expect(run(12, { hasBulk: false })).toBeUndefined()
  expect(run(1, { hasBulk: false })).toBeDefined()
  expect(run(4, { isSilent: true })).toBeUndefined()
  expect(run(1)).toBeDefined()
})

test('a restarted peer is judged anew, and a removed one is forgotten', () => {
  const { run, monitor } = member()
  run(10, { lag: 3 })
  expect(run(1, { hasBulk: false, says: { sender: 8, tick: 1 } })).toBeUndefined()
  expect(run(10, { hasBulk: false, says: { sender: 8 } })).toBeUndefined()
  monitor.tick(new Map(), 250)
  expect(monitor.isSound(PEER)).toBe(false)
})

test('the peer reports the outbound direction, and whether it blames this member', () => {
  const { run, monitor, wires } = member()
  const blames = (says: object) => [run(1, { says })?.outbound, monitor.isBlamedBy(PEER)]
  expect(blames({ impairedBytesPerTick: 0 })).toEqual([0, false])
  expect(blames({ isProbation: true })).toEqual([undefined, false])
  let ticks = 0
  monitor.observer = { tick: () => ticks++, isOnProbation: () => true }
  expect(blames({ impairedBytesPerTick: 9, isProbation: true })).toEqual([9, true])
  expect(wires.beat.sent.map((body) => decodeKeepalive(body)?.isProbation)).toEqual([false, false, true])
  expect(ticks).toBe(1)
})

test('the blame of a peer outlasts its silence, and ends with its next keepalive', () => {
  const { run, monitor } = member()
  run(1, { says: { impairedBytesPerTick: 9, isProbation: true } })
  run(40, { isSilent: true })
  expect(monitor.isBlamedBy(PEER)).toBe(true)
  run(1)
  expect(monitor.isBlamedBy(PEER)).toBe(false)
  run(40, { isSilent: true })
  expect(monitor.isBlamedBy(PEER)).toBe(false)
})

test.each([
  ['rarely on a sound link', { lag: 1 }, 1, 1],
  ['to a peer that asks for it', { says: { wantsPadding: true } }, 9, 1],
  ['to all peers while one link is suspect', { lag: 2 }, 9, 9],
  ['to no peer of an older version', { isSilent: true }, 0, 1],
])('padding is sent %s', (_, traffic, toPeer, toOther) => {
  const { run, wires } = member()
  run(65, traffic)
  expect(Object.values(wires).map(({ paddedCount }) => paddedCount)).toEqual([0, toPeer, toOther])
  expect(decodeKeepalive(wires.other.sent.at(-1) as Buffer)?.wantsPadding).toBe(toOther > 1)
})

test('a suspect link gets padding on each new connection, but not behind other data', () => {
  const { run, wires } = member()
  run(1, { lag: 2 })
  wires.bulk = new Wire()
  run(1, { lag: 2 })
  wires.bulk.isDrained = false
  run(20, { lag: 2 })
  expect(wires.bulk.paddedCount).toBe(1)
})
