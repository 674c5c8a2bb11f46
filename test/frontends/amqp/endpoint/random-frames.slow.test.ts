/** Clients that send well-formed frames in a random order, without waiting for answers. */
import { expect, test } from 'vitest'
import { encodeControl } from '../../../../src/frontends/amqp/codec/encode.ts'
import type { DeliveryState, Outcome, Source } from '../../../../src/frontends/amqp/codec/performatives.ts'
import { Prng } from '../../../../src/base/prng.ts'
import { clientMemoryOf } from '../../../../src/core/holder/connection-memory.ts'
import { ByteBudget } from '../../../../src/rpc/limits/byte-budget.ts'
import { type AmqpClient, type ClientLink, within } from '../../../support/clients/amqp-client.ts'
import { recordDefects } from '../../../support/defects.ts'
import { QuietLogger } from '../../../support/simulated/manual-clock.ts'
import { numbered, SimEndpoint } from '../../../support/simulated/sim-amqp-endpoint.ts'

const SOURCES: readonly (Source | undefined)[] = [
  { address: 'kept' },
  { address: 'kept' },
  { address: 'kept', distributionMode: 'copy' },
  { address: 't', capabilities: ['topic'] },
  { address: 't', capabilities: ['topic', 'shared'] },
  { dynamic: true },
  undefined,
]
/** None of them consumes a message. */
const OUTCOMES: readonly Outcome[] = [{ type: 'released' }, { type: 'modified' }]

/** Returns a function that sends the next frame. */
function randomClient(client: AmqpClient, prng: Prng): () => void {
  const below = (end: number): number => prng.uint32() % end
  const pick = <Item>(items: readonly Item[]): Item | undefined => items[below(items.length || 1)]
  const txnId = (): Uint8Array => Uint8Array.of(0, 0, 0, 1 + below(3))
  const stateOf = (outcome?: Outcome): DeliveryState | undefined =>
    below(3) === 0 ? within(txnId(), outcome) : outcome
  const session = client.begin({ incomingWindow: 1 + below(20) })
  const coordinator = session.link({ role: 'sender', target: { type: 'coordinator' } })
  const senders: ClientLink[] = []
  const receivers: ClientLink[] = []
  const detach = (links: ClientLink[]): void => {
    for (const { handle } of links.splice(below(3), 1))
      session.send({ type: 'detach', handle, closed: below(2) === 0 })
  }
  const steps = [
    () =>
      senders.push(
        session.link({ role: 'sender', target: { type: 'target', address: 't', dynamic: below(4) === 0 } }),
      ),
    () => receivers.push(session.link({ role: 'receiver', source: pick(SOURCES) })),
    () => detach(below(2) === 0 ? senders : receivers),
    () => pick(senders)?.transfer('x'.repeat(below(3_000)), { state: stateOf(), settled: below(5) === 0 }),
    () => pick(senders)?.transfer('part', { state: stateOf(), more: true, aborted: below(2) === 0 }),
    () => pick(receivers)?.flow(below(10), { drain: below(2) === 0, echo: below(4) === 0 }),
    () => pick(receivers)?.flow(below(10)),
    () =>
      session.send({
        type: 'disposition',
        role: 'receiver',
        first: below(20),
        last: below(40),
        state: stateOf(pick(OUTCOMES)),
      }),
    () => coordinator.transfer(encodeControl({ type: 'declare' })),
    () =>
      below(4) === 0 &&
      coordinator.transfer(encodeControl({ type: 'discharge', txnId: txnId(), fail: below(2) === 0 })),
    () => (below(4) === 0 ? client.stall() : client.unstall()),
  ]
  return () => pick(steps)?.()
}

test.each([1, 2, 3, 4, 5, 6])(
  'seed %d causes no defect, leaks no memory and loses no message',
  async (seed) => {
    const defects = recordDefects()
    const prng = new Prng(seed)
    const amqp = await SimEndpoint.start()
    const texts = numbered(30).map((text) => text.padEnd(700))
    await amqp.fill('kept', texts)
    const budget = new ByteBudget(seed % 2 === 0 ? 96 * 1024 : 2 ** 24, amqp.sim.clock, new QuietLogger())
    const at = amqp.addHolder({ memory: clientMemoryOf(budget) })
    for (let round = 0; round < 4; round++) {
      const client = await amqp.connect({ at, maxFrameSize: 512 })
      const step = randomClient(client, prng)
      for (let count = 0; count < 300; count++) {
        step()
        if (prng.uint32() % 4 === 0) await amqp.run(10)
      }
      client.unstall()
      if (round % 2 === 0) client.send(0, { type: 'close' })
      else client.drop()
      await client.ended()
    }
    await amqp.run(500)
    expect([defects, budget.usedBytes, amqp.sim.broker.machine.amqp.connections.size]).toEqual([[], 0, 0])
    expect(at.holder.counters.delivered).toBeGreaterThan(0)
    expect((await amqp.empty('kept')).map((text) => text.replaceAll('+', ''))).toEqual(texts)
  },
)
