/** Random commands of AMQP, aimed at what exists in a machine, whether or not a leader would propose them. */
import type { Prng } from '../../../../src/base/prng.ts'
import type { Connection, Link } from '../../../../src/broker/machine/amqp/amqp-rows.ts'
import {
  type AmqpCommand,
  type GrantPart,
  type Operation,
  OUTCOMES,
  type Settlement,
  type Source,
  type Step,
  type StoredTransfer,
  type SubscriptionKey,
} from '../../../../src/broker/machine/amqp/operations.ts'
import type { Position } from '../../../../src/broker/machine/amqp/positions.ts'
import type { MachineView } from '../../../../src/broker/machine/machine-view.ts'
import { partOf, sourceOf, transferOf } from './amqp-scene.ts'
import { delayedMessage } from './messages.ts'
import { AMQP_EXPLAIN_INSPECT_LEVEL } from '../../../../src/broker/machine/levels.ts'

export function anyAmqpCommand(random: Prng, view: MachineView): AmqpCommand {
  if (random.chance(0.08)) return { type: 'amqpMaintain', steps: [anyStep(random, view)] }
  const member = random.pick(['x', 'x', 'y'])
  const holder = [...view.amqp.holders.values()].find(
    ({ fields }) => fields.member === member && fields.leaseDue !== 0,
  )
  if (holder === undefined || random.chance(0.01))
    return { type: 'amqpBatch', member, incarnation: random.uint32(), sequence: 0, operations: [] }
  const { incarnation, sequence } = holder.fields
  const connections = [...(random.chance(0.95) ? holder.connections : view.amqp.connections.values())]
  const operations = Array.from({ length: random.below(10) }, (): Operation => {
    if (connections.length > 0 && random.chance(connections.length < 3 ? 0.9 : 0.99))
      return anyOperation(random, view, random.pick(connections))
    const [containerId, user] = [random.pick(['a', 'b', '\uFEFFa']), random.pick(['', '', 'ann', 'bob'])]
    return { type: 'open', containerId, isSole: random.chance(0.3), user, peerAddress: 'h:1' }
  })
  const step = random.chance(0.9) ? 1 : random.pick([0, 2])
  return { type: 'amqpBatch', member, incarnation, sequence: sequence + step, operations }
}

function anyOperation(random: Prng, view: MachineView, owner: Connection): Operation {
  const connection = owner.id
  const link = owner.links.size === 0 ? undefined : random.pick([...owner.links])
  const settlements = link === undefined ? [] : anySettlements(random, view, link)
  const draw = random.below(100)
  if (draw < 20) return { type: 'send', connection, message: anyTransfer(random, view) }
  if (draw < 23)
    return { type: 'createTemporary', connection, kind: random.pick(['queue', 'queue', 'topic'] as const) }
  if (draw < 24) return { type: 'deleteTemporary', connection, address: anyAddress(random, view) }
  if (draw < 26) return { type: 'lookup', connection, subscription: anyKey(random) }
  if (draw < 28) return { type: 'close', connection, isLost: random.chance(0.5) }
  if (draw < 42 || link === undefined) return { type: 'attach', connection, source: anySource(random, view) }
  if (draw < 47) return { type: 'detach', connection, link: link.id, unsubscribes: random.chance(0.5) }
  const [held] = settlements
  if (draw < 50 && held !== undefined && view.level >= AMQP_EXPLAIN_INSPECT_LEVEL) {
    const { outcome, ...receipt } = held
    return { type: 'explain', connection, receipt, reason: outcome }
  }
  if (draw < 60) return { type: 'settle', connection, settlements }
  if (draw < 70) return { type: 'commit', connection, messages: [anyTransfer(random, view)], settlements }
  const parts = view.amqpPositions(link).map((position) => anyPart(random, position))
  return { type: 'grant', connection, link: link.id, parts, isExhausted: true }
}

function anyAddress(random: Prng, view: MachineView): string {
  return random.pick(['#', ...view.amqp.byAddress.keys(), ...Array.from(view.topics(), ({ name }) => name)])
}

function anyKey(random: Prng): SubscriptionKey {
  return { name: 's', isGlobal: random.chance(0.5), isDurable: random.chance(0.6) }
}

function anySource(random: Prng, view: MachineView): Source {
  const mode = random.pick(['queue', 'queue', 'subscription', 'subscription', 'browser', 'topic'] as const)
  return sourceOf(anyAddress(random, view), {
    mode,
    subscription: mode === 'subscription' || random.chance(0.02) ? anyKey(random) : undefined,
    isShared: random.chance(0.7),
    selector: random.pick(['', '', '', 'x > 1']),
  })
}

function anyTransfer(random: Prng, view: MachineView): StoredTransfer {
  const topicId = random.pick([0, ...Array.from(view.topics(), ({ id }) => id)])
  const temporary = random.chance(0.3) ? random.pick([1, ...view.amqp.temporaries.keys()]) : 0
  const transfer = transferOf('x', { topicId, temporary, queueId: Number(random.chance(0.2)) })
  if (random.chance(0.05))
    return { ...transfer, stored: delayedMessage(1, view.now + random.pick([0, 9_000])) }
  return random.chance(0.03) ? { ...transfer, stored: transfer.stored.subarray(0, -1) } : transfer
}

function anyPart(random: Prng, position: Position): GrantPart {
  const { cursor, nextOffset } = position
  const end = Math.min(cursor + random.below(5), nextOffset + Number(random.chance(0.05)))
  const range = Array.from({ length: end - cursor }, (_, at) => cursor + at)
  const offsets = range.filter(() => random.chance(0.6))
  const visible = [...position.claims()].filter(({ isVisible }) => isVisible || random.chance(0.03))
  const returned = visible.map(({ offset }) => offset)
  const again = returned.filter(() => random.chance(0.6))
  const others = (all: number[], taken: number[]): number[] =>
    all.filter((offset) => random.chance(taken.includes(offset) ? 0.02 : 0.5))
  return partOf(position, {
    end,
    offsets,
    again,
    passed: others(range, offsets),
    expired: others(returned, again),
  })
}

function anySettlements(random: Prng, view: MachineView, link: Link): Settlement[] {
  return view.amqpPositions(link).flatMap((position) =>
    [...position.claims()]
      .filter(({ connection }) => random.chance(connection === link.connection.id ? 0.6 : 0.05))
      .map(({ offset, attempt }) => ({
        group: position.group,
        queue: position.queue,
        offset,
        attempt,
        outcome: random.pick(OUTCOMES),
      })),
  )
}

function anyStep(random: Prng, { amqp }: MachineView): Step {
  const idOf = (rows: ReadonlyMap<number, unknown>): number => random.pick([...rows.keys(), random.below(20)])
  return random.pick<Step>([
    {
      type: 'endHolder',
      holder: idOf(amqp.holders),
      connections: [idOf(amqp.connections), idOf(amqp.connections)],
    },
    { type: 'disconnect', connection: idOf(amqp.connections) },
    { type: 'deleteSubscription', subscription: idOf(amqp.subscriptions) },
  ])
}
