import { expect, test, vi } from 'vitest'
import {
  ACK_DEFERRAL_MS,
  MERGED_RECEIPTS_MAX,
} from '../../../../src/broker/consume/settle/acknowledgements.ts'
import type { AckRequest } from '../../../../src/broker/leader-port.ts'
import { Prng } from '../../../../src/base/prng.ts'
import {
  groupRequest,
  message,
  requestKey,
  SimBroker,
  type SimBrokerOptions,
} from '../../../support/simulated/sim-broker.ts'

async function holdingThree(options: SimBrokerOptions = {}, fifo = false) {
  const sim = await SimBroker.start(options)
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  await sim.finish(sim.admin.createGroup({ ...groupRequest('g', 'earliest', 0, 9), fifo }))
  await sim.send('t', ['a', 'b', 'c'])
  const [a, b, c] = (await sim.finish(sim.receive())).map(({ receipt }) => receipt)
  return { sim, a, b, c, propose: vi.spyOn(sim.broker.log, 'propose') }
}

function ackOf(receipts: AckRequest['receipts'], isDeferrable = false): AckRequest {
  return { requestKey: requestKey(), clientId: 'client', receipts, isDeferrable }
}

function together(sim: SimBroker, ...requests: AckRequest[]): Promise<(readonly boolean[])[]> {
  return Promise.all(requests.map((request) => sim.broker.operations.ack(request)))
}

test('acknowledgements share a proposal, and each repeats its own result at the next leader', async () => {
  const { sim, a, b, c, propose } = await holdingThree()
  const requests = [ackOf([a]), ackOf([undefined, { ...c, attempt: 7 }, b]), ackOf([undefined]), ackOf([c])]
  const results = [[true], [false, false, true], [false], [true]]
  expect(await sim.finish(together(sim, ...requests))).toEqual(results)
  expect(propose).toHaveBeenCalledTimes(1)
  sim.crash(new Prng(1))
  const next = await SimBroker.start({ after: sim })
  // Once the receipts have expired, only a remembered key succeeds.
  await next.run(11_000, 100)
  expect(await next.finish(together(next, ackOf([a]), ...requests.toReversed()))).toEqual([
    [false],
    ...results.toReversed(),
  ])
  expect(await next.finish(together(next, requests[3]))).toEqual([[true]])
})

test('a key that is repeated with fewer receipts does not shift the next result', async () => {
  const { sim, a, b, c } = await holdingThree()
  const first = ackOf([a, b])
  const all = together(sim, first, { ...first, receipts: [a] }, ackOf([{ ...c, attempt: 7 }]))
  expect(await sim.finish(all)).toEqual([[true, true], [true], [false]])
})

test('a full command takes no further request', async () => {
  const { sim, a, b, c, propose } = await holdingThree()
  const full = ackOf(Array.from({ length: MERGED_RECEIPTS_MAX }, () => a))
  expect((await sim.finish(together(sim, full, ackOf([b]), ackOf([c])))).flat()).not.toContain(false)
  expect(propose).toHaveBeenCalledTimes(2)
})

test.each(['release', 'terminate'])('%s does not overtake an acknowledgement', async (name) => {
  const { sim, a } = await holdingThree()
  const { operations } = sim.broker
  const acked = operations.ack(ackOf([a], true))
  await sim.finish(name === 'release' ? operations.release([a]) : operations.terminate('client', 'g'))
  expect(await sim.finish(acked)).toEqual([true])
})

test('a deferred acknowledgement shares the next entry, and is answered only then', async () => {
  const { sim, a } = await holdingThree()
  const before = sim.broker.machine.appliedIndex
  const answered = vi.fn()
  void together(sim, ackOf([a], true)).then(answered)
  await sim.run(ACK_DEFERRAL_MS / 2, 1)
  expect(answered).not.toHaveBeenCalled()
  await sim.finish(sim.broker.operations.send(message('t', 'd')), 1)
  expect(answered).toHaveBeenCalledWith([[true]])
  expect(sim.broker.machine.appliedIndex).toBe(before + 1)
})

test.each([
  ['with its like', 1, true, false],
  ['with a blocking one', 0, false, false],
  ['in a FIFO group', 0, true, true],
])(
  'a deferrable acknowledgement %s waits for %i deferrals',
  async (_, deferrals, isOtherDeferrable, fifo) => {
    const { sim, a } = await holdingThree({}, fifo)
    const startMono = sim.clock.mono()
    await sim.finish(together(sim, ackOf([a], isOtherDeferrable), ackOf([a], true)), 1)
    expect(Math.floor((sim.clock.mono() - startMono) / ACK_DEFERRAL_MS)).toBe(deferrals)
  },
)
