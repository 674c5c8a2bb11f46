/** Made-up requests on the streams of the ledger service, against a model of what the ledger then holds. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { LedgerCalls } from '../../../src/rpc/generated/ledger-types.ts'
import { codecOf } from '../../../src/rpc/protos.ts'
import { type CallContext, type Flow, GrpcCode, GrpcFailure, type Method } from '../../../src/rpc/service.ts'
import { FakeStream } from '../../frontends/grpc/support/fake-stream.ts'
import { simAdmin } from '../../support/simulated/sim-admin.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'
import { SimFacade } from '../../support/simulated/sim-facade.ts'
import { fuzzedCalls } from './requests.ts'

const RUNS = Number(process.env['FUZZ_REQUESTS'] ?? 25_000) / 100
const OPTIONS = { numRuns: RUNS, seed: Number(process.env['FUZZ_SEED'] ?? 1), endOnFailure: true }
const SERVICE = 'dledger.v1.Ledger'
const REFUSALS = ['BAD_REQUEST', 'ILLEGAL_LEDGER', 'LEDGER_NOT_FOUND', 'CONDITION_FAILED', 'WRITER_FENCED']

const appends = codecOf<LedgerCalls['Append']['request']>('dledger.v1.AppendRequest')
const results = codecOf<LedgerCalls['AppendStream']['response']>('dledger.v1.AppendStreamResponse')
const reads = codecOf<LedgerCalls['Read']['request']>('dledger.v1.ReadRequest')
const pages = codecOf<LedgerCalls['Read']['response']>('dledger.v1.ReadResponse')

function requestsOf(name: string): fc.Arbitrary<Uint8Array> {
  const call = fuzzedCalls(SERVICE, ['l', 'l', 'l', '', 'missing']).find(({ path }) =>
    path.endsWith(`/${name}`),
  )
  if (call === undefined) throw new Error(`no call ${name}`)
  return call.requests
}

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

/** A group of one member with the ledger `l`. */
async function start() {
  const sim = await SimBroker.start()
  const facade = new SimFacade(sim)
  const admin = await simAdmin(sim, facade)
  facade.add(admin.methods)
  const unary = (name: string, request: object): Promise<unknown> =>
    sim.finish(
      facade.call(`/${SERVICE}/${name}`, codecOf<object>(`dledger.v1.${name}Request`).encode(request)),
    )
  await unary('CreateLedger', { name: 'l' })
  const method: Method | undefined = admin.methods.find(({ path }) => path === `/${SERVICE}/Read`)
  if (method?.type !== 'flow') throw new Error('Read is a flow')

  /** A read that follows is cancelled after 100 ms. */
  async function read(request: Uint8Array): Promise<LedgerCalls['Read']['response']['entries']> {
    const over = new AbortController()
    const sent: Uint8Array[] = []
    const flow: Flow = { over: over.signal, send: async (bytes) => sent.push(bytes) > 0 }
    const context: CallContext = {
      metadata: () => undefined,
      peer: '127.0.0.1:1',
      localAddress: '127.0.0.1:2',
      deadlineMono: Infinity,
      signal: over.signal,
    }
    const disarm = sim.clock.timer(100, () => over.abort())
    if (method?.type === 'flow')
      await sim.finish(method.handle(context, Buffer.from(request), flow)).finally(disarm)
    return sent.flatMap((bytes) => pages.decode(bytes).entries)
  }

  async function close(): Promise<void> {
    expect(sim.broker.machine.faults()).toEqual([])
    await admin.close()
    await facade.messaging.close()
  }
  return { sim, facade, unary, read, close }
}

test('every request of an AppendStream gets one result, and the ledger holds exactly the appended entries', async () => {
  const { sim, facade, read, close } = await start()
  const likely = fc
    .array(fc.uint8Array({ maxLength: 20 }), { minLength: 1, maxLength: 3 })
    .map((entries) => appends.encode({ ledger: 'l', entries }))
  const streams = fc.array(fc.oneof({ weight: 4, arbitrary: requestsOf('AppendStream') }, likely), {
    maxLength: 8,
  })
  const model: string[] = []
  const codes = new Set<string>()
  const property = fc.property(streams, async (requests) => {
    const stream = new FakeStream()
    for (const request of requests) stream.push(request)
    stream.halfClose()
    await sim.finish(facade.stream(`/${SERVICE}/AppendStream`, stream))
    const answers = stream.sent.flatMap((bytes) => results.decode(bytes).results)
    expect(answers.length).toBe(requests.length)
    for (const [at, { appended, failed }] of answers.entries()) {
      if (appended === undefined) {
        expect(failed?.outcome, failed?.message).toBe('none')
        codes.add(failed?.code ?? '')
      } else if (!appended.repeated) {
        expect(appended.firstIndex).toBe(model.length + 1)
        model.push(...appends.decode(requests[at] ?? Buffer.of()).entries.map(hex))
        expect(appended.lastIndex).toBe(model.length)
      }
    }
  })
  await fc.assert(property, OPTIONS)
  expect(REFUSALS).toEqual(expect.arrayContaining([...codes]))
  expect(model.length).toBeGreaterThan(RUNS / 2)
  expect((await read(reads.encode({ ledger: 'l' }))).map(({ body }) => hex(body))).toEqual(model)
  await close()
})

test('a made-up Read gives consecutive entries within its bounds, or a refusal', async () => {
  const { unary, read, close } = await start()
  for (let first = 1; first <= 40; first += 2) {
    await unary('Append', { ledger: 'l', entries: [Buffer.of(first), Buffer.of(first + 1)] })
  }
  await unary('Trim', { ledger: 'l', firstIndex: 6 })
  let served = 0
  const property = fc.property(requestsOf('Read'), async (request) => {
    const entries = await read(request).catch((error: unknown) => {
      if (!(error instanceof GrpcFailure)) throw error
      const codes: number[] = [GrpcCode.INVALID_ARGUMENT, GrpcCode.NOT_FOUND, GrpcCode.OUT_OF_RANGE]
      // A made-up time of the previous entry looks like a fork.
      if (error.message.includes('is not the one that was read')) {
        expect(reads.decode(request).previousAppendedAtMs).toBeDefined()
        codes.push(GrpcCode.FAILED_PRECONDITION)
      }
      expect(codes, error.message).toContain(error.code)
      return []
    })
    const [first] = entries
    if (first === undefined) return
    served += 1
    const { fromIndex = 0, toIndex = Infinity } = reads.decode(request)
    expect(first.index).toBeGreaterThanOrEqual(6)
    if (fromIndex > 0 && reads.decode(request).fromTimeMs === undefined) expect(first.index).toBe(fromIndex)
    expect(entries.at(-1)?.index).toBe(Math.min(toIndex, 40))
    expect(entries.map(({ index, body }) => [index, body[0]])).toEqual(
      entries.map((_, at) => [first.index + at, first.index + at]),
    )
  })
  await fc.assert(property, { ...OPTIONS, numRuns: 2 * RUNS })
  expect(served).toBeGreaterThan(RUNS / 20)
  await close()
})
