import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { QueueOffset } from '../../../../src/base/brand.ts'
import { LITE_EMPTY_MS, LITE_LEASE_MS } from '../../../../src/base/limits.ts'
import { INVISIBLE_MS, LiteScene } from '../support/lite-scene.ts'
import { clientHash } from '../support/messages.ts'

const NAMES = ['a', 'b', 'c'] as const
const CLIENTS = [1, 2] as const

/** One step; what does not fit at its moment is passed over. */
const step = fc.record({
  kind: fc.constantFrom(
    'send',
    'send',
    'sync',
    'claim',
    'claim',
    'ack',
    'ack',
    'wait',
    'trim',
    'sweep',
    'restart',
  ),
  name: fc.constantFrom(...NAMES),
  client: fc.constantFrom(...CLIENTS),
  action: fc.constantFrom('add', 'remove', 'replace', 'leave'),
  start: fc.constantFrom(null, 'min', 'max'),
  count: fc.integer({ min: 1, max: 4 }),
  ms: fc.constantFrom(1, INVISIBLE_MS, LITE_LEASE_MS, LITE_EMPTY_MS),
})

type Step = typeof step extends fc.Arbitrary<infer T> ? T : never

/** A lite topic in plain words: what was sent, where the group is, what is out and until when. */
interface ModelLite {
  madeAt: number
  min: number
  end: number
  cursor: number | undefined
  held: { readonly offset: number; readonly acked: boolean }[]
  until: number
}

class Model {
  now = 0
  readonly lite = new Map<string, ModelLite>()
  readonly sets = new Map<number, { names: Set<string>; renewedAt: number }>()

  open(name: string): void {
    if (this.lite.has(name)) return
    this.lite.set(name, { madeAt: this.now, min: 0, end: 0, cursor: undefined, held: [], until: 0 })
  }

  sync({ client, action, name, start }: Step): void {
    if (action === 'leave') return void this.sets.delete(client)
    const names = new Set(action === 'replace' ? [] : this.sets.get(client)?.names)
    if (action === 'remove') names.delete(name)
    else names.add(name)
    this.sets.set(client, { names, renewedAt: this.now })
    const lite = this.lite.get(name) as ModelLite
    if (action === 'remove') return
    if (start === null) lite.cursor ??= lite.end
    else {
      lite.cursor = start === 'min' ? lite.min : lite.end
      lite.held = []
      lite.until = 0
    }
  }

  claim(name: string, max: number): number[] {
    const lite = this.lite.get(name)
    if (lite?.cursor === undefined || (lite.held.length > 0 && lite.until > this.now)) return []
    if (lite.held.length === 0) {
      const count = Math.min(max, lite.end - lite.cursor)
      lite.held = Array.from({ length: count }, (_, i) => ({ offset: (lite.cursor ?? 0) + i, acked: false }))
      lite.cursor += count
    }
    const given = lite.held.slice(0, max).map(({ offset }) => offset)
    lite.held = lite.held.map(({ offset }) => ({ offset, acked: false }))
    if (given.length > 0) lite.until = this.now + INVISIBLE_MS
    return given
  }

  /** Consumed is the acked start. */
  ack(name: string, offset: number): void {
    const lite = this.lite.get(name) as ModelLite
    lite.held = lite.held.map((held) => (held.offset === offset ? { offset, acked: true } : held))
    while (lite.held[0]?.acked === true) lite.held.shift()
  }

  trim(name: string): void {
    const lite = this.lite.get(name)
    if (lite === undefined) return
    lite.min = lite.end
    if (lite.cursor !== undefined) lite.cursor = lite.end
  }

  sweep(): void {
    for (const [client, { renewedAt }] of this.sets) {
      if (renewedAt + LITE_LEASE_MS <= this.now) this.sets.delete(client)
    }
    for (const [name, { madeAt, min, end, held }] of this.lite) {
      const isRead = [...this.sets.values()].some(({ names }) => names.has(name))
      if (!isRead && min === end && held.length === 0 && madeAt + LITE_EMPTY_MS <= this.now)
        this.lite.delete(name)
    }
  }
}

/** Does a step on both and compares what they say. */
function run(
  scene: LiteScene,
  model: Model,
  one: Step,
  out: Map<string, readonly { offset: number }[]>,
): void {
  const { name, client, count } = one
  switch (one.kind) {
    case 'send': {
      scene.open([name])
      model.open(name)
      const lite = model.lite.get(name) as ModelLite
      const offsets = Array.from({ length: count }, (_, i) => ({ offset: lite.end + i }))
      expect(scene.send(name, count)).toMatchObject({ messages: offsets })
      lite.end += count
      return
    }
    case 'sync': {
      scene.open([name])
      model.open(name)
      const start = one.start === null ? null : { from: one.start }
      expect(scene.sync(client, one.action, one.action === 'leave' ? [] : [name], { start })).toEqual({
        type: 'done',
      })
      return model.sync(one)
    }
    case 'claim': {
      if (!model.lite.has(name)) return
      const given = scene.claim(client, name, count)
      expect(given.map(({ offset }) => offset)).toEqual(model.claim(name, count))
      if (given.length > 0) out.set(name, given)
      return
    }
    case 'ack': {
      const [last] = (out.get(name) ?? []).slice(-count)
      const lite = model.lite.get(name)
      if (last === undefined || lite === undefined) return
      const isOut =
        lite.until > model.now && lite.held.some(({ offset, acked }) => offset === last.offset && !acked)
      if (!isOut) return
      expect(scene.ack([last as never])).toEqual([true])
      return model.ack(name, last.offset)
    }
    case 'wait':
      scene.one({ type: 'advance' }, one.ms)
      model.now += one.ms
      return
    case 'trim': {
      const lite = model.lite.get(name)
      if (lite === undefined) return
      const minOffset = lite.end as QueueOffset
      scene.one({ type: 'trim', queues: [{ queue: scene.queueOf(name), minOffset }] })
      return model.trim(name)
    }
    case 'sweep': {
      const { machine } = scene
      const leases = [...machine.liteSubscriptions()].map(({ groupId, client: hash, renewedAt }) => ({
        groupId,
        client: hash,
        renewedAt,
      }))
      scene.one({ type: 'dropLite', leases, queues: [...machine.liteTopics(1)].map(({ queue }) => queue) })
      return model.sweep()
    }
    case 'restart': {
      const { digest } = scene
      scene.restart()
      expect(scene.digest).toBe(digest)
    }
  }
}

test('lite topics are what the plain words of their semantics give', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const scene = new LiteScene()
      const model = new Model()
      const out = new Map<string, readonly { offset: number }[]>()
      for (const one of steps) {
        run(scene, model, one, out)
        expect([...scene.machine.liteTopics(1)].map((lite) => lite.name).sort()).toEqual(
          [...model.lite.keys()].sort(),
        )
        for (const client of CLIENTS) {
          const set = model.sets.get(client)
          expect(scene.subscribed(client)).toEqual(set && [...set.names].sort())
          expect(scene.machine.liteSubscription(1, clientHash(client))?.queues.size).toBe(set?.names.size)
        }
        const work = [...model.lite].filter(([name, { cursor, end, held }]) => {
          const isRead = [...model.sets.values()].some(({ names }) => names.has(name))
          return isRead && cursor !== undefined && (cursor < end || held.length > 0)
        })
        expect(scene.work()).toEqual(work.map(([name]) => name).sort())
        expect(scene.machine.faults()).toEqual([])
      }
    }),
    { numRuns: 150 },
  )
})
