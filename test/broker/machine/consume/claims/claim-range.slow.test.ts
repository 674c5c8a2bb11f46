/** Ranges are only a representation, so a machine with a claim for each message is their reference. */
import { readFileSync } from 'node:fs'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { IN_FLIGHT_PER_GROUP_QUEUE_CONTENDED_MAX } from '../../../../../src/base/limits.ts'
import { Prng } from '../../../../../src/base/prng.ts'
import { plainPolicy } from '../../../../../src/broker/machine/catalog/group-policy.ts'
import type { Command, Receipt } from '../../../../../src/broker/machine/commands.ts'
import { NEWEST_LEVEL } from '../../../../../src/broker/machine/levels.ts'
import { TABLE_CLAIM, TABLE_CLAIM_RANGE } from '../../../../../src/broker/machine/rows/tables.ts'
import { AnyCommands } from '../../support/any-command.ts'
import { load, loadAny, SMALL_WINDOWS } from '../../support/harness.ts'
import { clientHash, requestKey, sendMany } from '../../support/messages.ts'
import { range, receiptsOf, Scene } from '../../support/scene.ts'

function started(): Scene {
  const scene = new Scene({ ...SMALL_WINDOWS, queues: 2, bulkStepCostMax: 24 })
  scene.skipTo(4_096)
  scene.one({ type: 'activate', level: NEWEST_LEVEL })
  scene.send(80)
  return scene
}

function rowCounts(scene: Scene): number[] {
  scene.drain()
  const tables = Array.from(scene.table.values(), ({ key }) => key[1])
  return [TABLE_CLAIM_RANGE, TABLE_CLAIM].map((table) => tables.filter((one) => one === table).length)
}

test('a receive stays one row through acknowledgements and renewals, and only a failed message gets its own', () => {
  const scene = started()
  const receipts = receiptsOf(scene.claim({ inRanges: true, autoRenew: true, parts: [{ end: 32 }] }))
  scene.ack([receipts[0], receipts[9]])
  scene.one({ type: 'renew', invisibleMs: 60_000, deliveries: receipts })
  expect(scene.machine.claimAt(1, 1, 31)?.visibleAt).toBe(scene.nowMs + 60_000)
  expect(rowCounts(scene)).toEqual([1, 0])
  scene.change(receipts[5], 0)
  expect(rowCounts(scene)).toEqual([1, 1])
  scene.ack(receipts)
  expect([rowCounts(scene), scene.visible()]).toEqual([[0, 1], [5]])
})

test.each([false, true])(
  'only the acknowledgement at the in-flight limit wakes receivers (ranges: %s)',
  (inRanges) => {
    const limit = IN_FLIGHT_PER_GROUP_QUEUE_CONTENDED_MAX
    const scene = new Scene({ ...SMALL_WINDOWS, inFlightShared: 2 * limit + 1 })
    scene.one({ type: 'activate', level: NEWEST_LEVEL })
    scene.send(limit)
    const receipts = receiptsOf(scene.claim({ inRanges }))
    expect(scene.machine.inFlightMax(1)).toBe(limit)
    scene.machine.takeEffects()
    scene.ack([receipts[0]])
    expect([...scene.machine.takeEffects().arrived]).toEqual([1])
    scene.ack([receipts[1]])
    expect([...scene.machine.takeEffects().arrived]).toEqual([])
  },
)

test.each([false, true])('a stored claim at the cursor is refused (ranges: %s)', (inRanges) => {
  const scene = started()
  scene.claim({ inRanges, parts: [{ end: 1 }] })
  scene.drain()
  const rows = [...scene.table.values()]
  const { key } = rows.find((row) => row.key[1] === (inRanges ? TABLE_CLAIM_RANGE : TABLE_CLAIM))
  // The key ends with the offset.
  key[key.length - 1] = 1
  expect(JSON.stringify(loadAny(rows).problems)).toContain('does not fit its consumer')
})

test('stored ranges of format 1 load', () => {
  const pairs = JSON.parse(
    readFileSync(new URL('../../../../formats/claim-ranges-1.json', import.meta.url), 'utf8'),
  )
  const machine = load(
    pairs.map(([key, value]) => ({ key: Buffer.from(key, 'hex'), value: Buffer.from(value, 'hex') })),
  )
  expect(machine.claimsIn(1, 1, 9).map(({ offset, autoRenew }) => [offset, autoRenew])).toEqual([
    [3, false],
    [31, true],
    [32, true],
    [39, true],
  ])
})

/** A command of the consumers or the operator of group 1, often about several neighboring deliveries. */
function consumerCommand(
  random: Prng,
  { machine }: Scene,
  issued: readonly Receipt[],
  step: number,
): Command {
  const [request, client, queue] = [
    requestKey(5_000 + step),
    clientHash(random.below(2)),
    1 + random.below(2),
  ]
  const from = Math.max(0, issued.length - random.below(90))
  const density = random.pick([0.5, 1])
  const receipts = issued.slice(from, from + random.below(70)).filter(() => random.chance(density))
  if (random.chance(0.2)) receipts.push(...receipts.slice(-2))
  const start = machine.consumer(1, queue)?.cursor ?? 0
  const end = Math.min(start + random.below(40), machine.queue(queue)?.nextOffset ?? 0)
  const again = machine.visibleClaims(1, queue, machine.now, random.below(9)).map(({ offset }) => offset)
  const parts = [
    { queue, start, end, again, offsets: range(start, end).filter(() => random.chance(density)) },
  ]
  const invisibleMs = random.pick([5_000, 70_000])
  const claim = {
    type: 'claim',
    request,
    client,
    groupId: 1,
    invisibleMs,
    autoRenew: random.chance(0.7),
    parts,
  }
  const offsets = receipts.map(({ offset }) => offset)
  if (random.chance(0.6))
    return random.pick([claim, claim, { type: 'ack', request, receipts }, sendMany(1, 100 * step, 40)])
  return random.pick([
    { type: 'renew', invisibleMs: 90_000, deliveries: receipts },
    { type: 'release', deliveries: receipts },
    { type: 'expire', receipts },
    { type: 'releaseClient', client, groupId: null },
    { type: 'claimRepeat', request: requestKey(4_999 + step), invisibleMs },
    { type: 'updateGroup', name: 'shop', ...plainPolicy(1 + random.below(3)) },
    {
      type: 'deadLetter',
      groupId: 1,
      queue,
      items: offsets.map((offset) => ({ offset, position: 5_000, size: 9, tagHash: 0 })),
    },
    { type: 'resetOffsets', request, groupId: 1, queues: [{ queue, offset: Math.max(0, start - 30) }] },
    { type: 'trim', queues: [{ queue, minOffset: Math.max(0, start - 5) }] },
    { type: 'endStranded', reason: 'lost', queue, offsets },
    ...receipts.slice(0, 1).map((receipt) => ({ type: 'changeInvisible', request, receipt, invisibleMs })),
  ])
}

function observed({ machine }: Scene, max: number): string {
  const later = machine.now + 80_000
  const unordered = [
    machine.exhausted(later, 9_999),
    machine.renewable(later, 9_999),
    machine.heldBy(clientHash(1), null, 9_999),
  ]
  return JSON.stringify([
    unordered.map((all) => all.map(({ groupId, queue, offset }) => `${groupId}:${queue}:${offset}`).sort()),
    [machine.balance(1), machine.nextDeadline(machine.now), machine.movedCount],
    [1, 2].map((queue) => [
      machine.consumer(1, queue),
      [...machine.claimDetails(1, queue)],
      machine.visibleClaims(1, queue, later, max),
    ]),
  ])
}

test('ranges give the replies and views of single claims, and the same digest after restarts', async () => {
  let mixedStates = 0
  await fc.assert(
    fc.property(fc.noShrink(fc.nat()), (seed) => {
      const random = new Prng(seed)
      const others = new AnyCommands(random)
      const [single, ranged, restarting] = [started(), started(), started()]
      const issued: Receipt[] = []
      for (let step = 1; step <= 100; step++) {
        const isOther = single.machine.bulkOperation !== undefined || random.chance(0.25)
        const commands = isOther
          ? others.next(single.machine)
          : [consumerCommand(random, single, issued, step)]
        const laterMs = random.pick([0, 0, 2_000])
        const [replies, ...rest] = [single, ranged, restarting].map((scene) =>
          commands.map((command, at) => {
            // The two versions of a command differ in size, which must not move later messages.
            scene.skipTo(100_000 * step + 10_000 * at)
            return scene.one({ ...command, inRanges: scene !== single }, laterMs)
          }),
        )
        expect(rest).toEqual([replies, replies])
        others.learn(commands, replies)
        for (const reply of replies) if (reply.type === 'claimed') issued.push(...receiptsOf(reply.messages))
        if (step % 5 === 0) expect(observed(ranged, step % 7)).toBe(observed(single, step % 7))
        if (step % 20 !== 0) continue
        restarting.restart()
        expect([restarting.digest, ranged.machine.faults()]).toEqual([ranged.digest, []])
        if (!rowCounts(restarting).includes(0)) mixedStates++
      }
    }),
    { numRuns: 15 },
  )
  expect(mixedStates).toBeGreaterThan(5)
})
