import { describe, expect, test } from 'vitest'
import { checkJms, judgeJms } from '../../../../jepsen-like/checkers/jms.ts'
import type {
  Destination,
  JmsEvent,
  JmsFact,
  Transaction,
} from '../../../../jepsen-like/checkers/jms-history.ts'
import { commandOf } from '../../../../jepsen-like/options.ts'
import { HistoryBuilder } from './history-builder.ts'

class Clients {
  readonly events: JmsEvent[] = []

  add(fact: JmsFact, client = 'producer'): this {
    this.events.push({ ...fact, client, ms: this.events.length })
    return this
  }

  send(key: string, destination: Destination = 'inputs', client = 'producer'): this {
    return this.add({ type: 'send', key, destination }, client).add({ type: 'confirmed', key }, client)
  }

  receive(key: string, destination: Destination = 'inputs', deliveryCount = 0): this {
    return this.add({ type: 'received', key, destination, deliveryCount }, 'consumer')
  }

  /** Receives the input, and sends it to `outputs` and `topic`. An `open` transaction never asks to commit. */
  move(id: string, input: string, outcome: Transaction['outcome'] | 'open', deliveryCount = 0): this {
    const consumed = [{ key: input, destination: 'inputs', deliveryCount }] as const
    const produced = (['outputs', 'topic'] as const).map((to) => ({
      key: `${id}/${to}`,
      destination: to,
      input,
    }))
    this.receive(input, 'inputs', deliveryCount).add({ type: 'transaction', id, consumed, produced })
    if (outcome !== 'open') this.add({ type: 'commit', id })
    return outcome === 'open' || outcome === 'unknown' ? this : this.add({ type: outcome, id })
  }

  arrive(id: string): this {
    return this.receive(`${id}/outputs`, 'outputs').receive(`${id}/topic`, 'topic')
  }

  found(): string[] {
    return Object.entries(checkJms(this.events)).flatMap(([kind, cases]) =>
      cases.map((one) => `${kind} ${one}`),
    )
  }
}

const sent = (): Clients => new Clients().send('a')
const moved = (): Clients => sent().move('t1', 'a', 'committed').arrive('t1')

describe('sends', () => {
  test('a confirmed send must arrive, and every send needs an answer', () => {
    expect(sent().found()).toEqual(['lost a'])
    expect(new Clients().add({ type: 'send', key: 'a', destination: 'topic' }).found()).toEqual([
      'unanswered a',
    ])
  })

  test('nothing arrives that was refused, never sent, or sent elsewhere', () => {
    const refused = new Clients().add({ type: 'send', key: 'a', destination: 'topic' })
    refused.add({ type: 'refused', key: 'a' }).receive('a', 'topic')
    expect(refused.found()).toEqual(['fabricated a'])
    expect(refused.add({ type: 'resent', key: 'a' }).found()).toEqual([])
    expect(new Clients().receive('b').found()).toEqual(['fabricated b'])
    expect(new Clients().send('a', 'topic').receive('a', 'single').found()).toEqual(['fabricated a'])
  })

  test('a redelivery has a new delivery count, and a second copy does not', () => {
    const history = new Clients().send('a', 'single').receive('a', 'single').receive('a', 'single', 1)
    expect(history.found()).toEqual([])
    expect(history.receive('a', 'single').found()).toEqual(['repeated a'])
  })

  test('first deliveries keep the order of each producer', () => {
    const two = (second: string): Clients => new Clients().send('a', 'topic').send('b', 'topic', second)
    expect(two('producer').receive('b', 'topic').receive('a', 'topic').found()).toEqual([
      'reordered a after b',
    ])
    expect(two('other').receive('b', 'topic').receive('a', 'topic').found()).toEqual([])
    expect(
      two('producer').receive('a', 'topic').receive('b', 'topic').receive('a', 'topic', 1).found(),
    ).toEqual([])
  })
})

describe('transactions', () => {
  test.each(['open', 'rolledBack', 'unknown'] as const)(
    'a move that is %s and absent is repeated',
    (outcome) => {
      const history = sent().move('t1', 'a', outcome)
      expect(history.found()).toEqual(['unmoved a'])
      expect(history.move('t2', 'a', 'committed', 1).arrive('t2').found()).toEqual([])
    },
  )

  test.each(['committed', 'unknown'] as const)(
    'a move that is %s and applied is whole and final',
    (outcome) => {
      const history = sent().move('t1', 'a', outcome).receive('t1/outputs', 'outputs')
      expect(history.found()).toEqual(['partial t1/topic is missing'])
      expect(history.receive('t1/topic', 'topic').found()).toEqual([])
      expect(history.move('t2', 'a', 'committed', 1).arrive('t2').found()).toEqual([
        'consumedTwice a',
        'returned a',
      ])
    },
  )

  test('the messages of a commit arrive, and only once', () => {
    expect(sent().move('t1', 'a', 'committed').found()).toEqual(['lost t1/outputs', 'lost t1/topic'])
    expect(moved().arrive('t1').found()).toEqual(['repeated t1/outputs', 'repeated t1/topic'])
  })

  test.each(['open', 'rolledBack'] as const)('nothing arrives of a move that is %s', (outcome) => {
    const history = sent().move('t1', 'a', outcome).receive('t1/topic', 'topic')
    expect(history.move('t2', 'a', 'committed', 1).arrive('t2').found()).toEqual(['rolledBack t1/topic'])
  })

  test('an earlier delivery may be taken from a prefetch after the commit', () => {
    expect(sent().move('t1', 'a', 'committed', 1).arrive('t1').receive('a').found()).toEqual([])
  })
})

describe('progress after the faults', () => {
  test('each producer must send again', () => {
    expect(moved().add({ type: 'healed' }).add({ type: 'stopped' }).found()).toEqual(['stalled producer'])
  })

  test('that send must be moved before the run stops, but later ones need not', () => {
    const healed = (): Clients =>
      moved().add({ type: 'healed' }).send('b').send('c', 'single').move('t2', 'b', 'committed')
    const late = healed().add({ type: 'stopped' }).arrive('t2').receive('c', 'single')
    expect(late.found()).toEqual(['stalled t2/outputs', 'stalled t2/topic'])
    expect(healed().arrive('t2').add({ type: 'stopped' }).receive('c', 'single').found()).toEqual([])
  })
})

describe('the verdict', () => {
  const enough = (): Clients => {
    const history = new Clients()
    for (let n = 0; n < 20; n++) history.send(`m${n}`).move(`t${n}`, `m${n}`, 'committed').arrive(`t${n}`)
    return history
  }
  const verdictOf = ({ events }: Clients, { fault = 'kill-leader', isDrained = true } = {}): unknown => {
    const run = new HistoryBuilder()
    run.history.nemesis(fault)
    return judgeJms(events, run.events, { isDrained, wasBusy: false }).verdict
  }

  test('it is unknown with few moves, and only a drain shows a loss', () => {
    expect(verdictOf(enough())).toBe(true)
    expect(verdictOf(moved())).toBe('unknown')
    expect(verdictOf(enough().send('a'))).toBe(false)
    expect(verdictOf(enough().send('a'), { isDrained: false })).toBe('unknown')
  })

  test('only a clock jump excuses two copies, and only of a message that was resent', () => {
    const history = enough().send('a', 'topic').receive('a', 'topic').receive('a', 'topic')
    expect(verdictOf(history, { fault: 'clock-jump-leader' })).toBe(false)
    history.add({ type: 'resent', key: 'a' })
    expect(verdictOf(history, { fault: 'clock-jump-leader' })).toBe(true)
    expect(verdictOf(history)).toBe(false)
  })

  test('the workload runs beside `queue`, on members that the run configures', () => {
    expect(commandOf(['--workload', 'jms'])).toMatchObject({ options: { workloads: ['queue', 'jms'] } })
    expect(commandOf(['--workload', 'jms', '--secure'])).toContain('cannot run with')
    expect(commandOf(['--workload', 'jms', '--upgrade-from', 'v1'])).toContain('cannot run with')
  })
})
