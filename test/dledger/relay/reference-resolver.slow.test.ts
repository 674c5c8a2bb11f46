/** The order and the reads of a resolver, with a relay whose answers the test releases. */
import { expect, test } from 'vitest'
import { Writer } from '../../../src/base/bytes.ts'
import { parseHeader } from '../../../src/dledger/log/files/record-codec.ts'
import { encodeAppend } from '../../../src/dledger/peers/index.ts'
import { ReferenceResolver } from '../../../src/dledger/relay/reference-resolver.ts'
import { QuietLogger, settle } from '../../support/simulated/manual-clock.ts'
import { SimGroup } from '../../support/simulated/sim-group.ts'

/** The records 1 to 4 of a real log, by index. */
const RECORDS = await (async () => {
  const group = await SimGroup.start(1, 1)
  const leader = await group.leader()
  for (const text of 'abc') await Promise.all([group.propose(leader, text), group.run(50)])
  const records = [Buffer.alloc(0)]
  for (const index of [1, 2, 3, 4]) records.push(Buffer.from(await leader.log.readRecords(index, index, 0)))
  return records
})()

const appendAfter = (prevIndex: number): Uint8Array =>
  encodeAppend({ term: 1, prevIndex, prevTerm: 1, commitIndex: 0, round: 0 }, 0)

function referenceTo(index: number, relay = 2): Uint8Array {
  const { term } = parseHeader(RECORDS[index]).header
  return new Writer()
    .uint8(9)
    .uint32(relay)
    .uint64(index)
    .uint64(term)
    .uint32(RECORDS[index].length)
    .uint8(index)
    .done()
}

/** `serve` can alter what the relay answers. The log of the standby ends with entry 1. */
function setUp(serve = (records: Buffer): Buffer => records) {
  const [fetched, delivered, failures, logger] = [[], [], [], new QuietLogger()]
  const resolver = new ReferenceResolver({
    log: { lastIndex: 1 },
    logger,
    source: {
      async fetch(relay, first, bytesMax) {
        fetched.push([relay, first])
        return { records: serve(Buffer.concat(RECORDS.slice(first)).subarray(0, bytesMax)) }
      },
    },
    deliver: (_, body) => delivered.push(Buffer.from(body)),
    failed: (error) => failures.push(error),
  })
  const take = (...bodies: Uint8Array[]): boolean[] => bodies.map((body) => resolver.take(1, body))
  return { resolver, take, fetched, delivered, failures, logger }
}

const resolved = (index: number): Buffer => Buffer.concat([Buffer.of(index), RECORDS[index]])

test('only an append that continues a waiting reference waits too, and is delivered after it', async () => {
  const { take, delivered } = setUp()
  const others = [appendAfter(1), Uint8Array.of(255), appendAfter(2)]
  expect(take(appendAfter(2), referenceTo(2), ...others)).toEqual([false, true, false, false, true])
  await settle()
  expect(delivered).toEqual([resolved(2), Buffer.from(appendAfter(2))])
})

test.each([
  ['the next entry of the same relay', referenceTo(3), 3, []],
  ['a later entry', referenceTo(4), 4, [[2, 4]]],
  ['another relay', referenceTo(3, 5), 3, [[5, 3]]],
])(
  'one read serves the references that wait, unless they name other records: %s',
  async (_, last, index, further) => {
    const { take, fetched, delivered } = setUp()
    take(referenceTo(1), referenceTo(2), last)
    await settle()
    expect(fetched).toEqual([[2, 1], [2, 2], ...further])
    expect(delivered).toEqual([1, 2, index].map(resolved))
  },
)

test.each([
  ['nothing', () => Buffer.alloc(0)],
  ['a part of a record', (records: Buffer) => records.subarray(0, -1)],
])('a relay that supplies %s drops what waits, with one warning until a read succeeds', async (_, damage) => {
  let isDamaged = true
  const { take, delivered, failures, logger } = setUp((records) => (isDamaged ? damage(records) : records))
  for (isDamaged of [true, true, false, true]) {
    take(referenceTo(2), appendAfter(2))
    await settle()
  }
  expect([delivered.length, logger.phrases.length, failures]).toEqual([2, 2, []])
})

test('an unexpected error is a failure, a stop drops what waits, and at most 1024 messages wait', async () => {
  const failing = setUp(() => {
    throw new TypeError('a defect')
  })
  failing.take(referenceTo(2))
  const [stopped, full] = [setUp(), setUp()]
  stopped.take(referenceTo(2))
  stopped.resolver.stop()
  full.take(referenceTo(2), ...Array(2_000).fill(appendAfter(2)))
  await settle()
  expect([failing.failures.length, stopped.delivered.length, full.delivered.length]).toEqual([1, 0, 1_024])
})
