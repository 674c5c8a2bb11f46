import { assert, expect, test } from 'vitest'
import {
  type Box,
  labelBoxOf,
  type Layout,
  layoutOf,
  NODE_RADIUS,
  nodeBoxOf,
  type Point,
} from '../../../../../src/console/browser/pages/raft/layout.ts'
import { topologyOf } from '../../../../../src/console/browser/pages/raft/topology.ts'
import { groupOf, type Scene } from './fixtures.ts'

const COUNTS = [1, 2, 3, 4, 5, 6, 7, 8, 9]

function layoutFor(scene: Scene): Layout {
  const { nodes, pairs } = topologyOf(groupOf(scene))
  return layoutOf(
    nodes.map(({ id }) => id),
    pairs,
  )
}

const distance = (a: Point, b: Point): number => Math.hypot(a.x - b.x, a.y - b.y)
const overlaps = (a: Box, b: Box): boolean =>
  Math.min(a.x + a.width - b.x, b.x + b.width - a.x, a.y + a.height - b.y, b.y + b.height - a.y) > 0.01

test.each(COUNTS)('the members and labels of a group of %i do not overlap', (count) => {
  const { places, arrows } = layoutFor({ count })
  const boxes = places.flatMap((place) => [nodeBoxOf(place), labelBoxOf(place)])
  expect(boxes.filter((a) => boxes.some((b) => a !== b && overlaps(a, b)))).toEqual([])
  expect(arrows).toHaveLength((count * (count - 1)) / 2)
})

test.each(COUNTS)('no arrow in a group of %i crosses a member or a label', (count) => {
  const { places, arrows } = layoutFor({ count })
  const points = arrows.flatMap(({ start, end }) =>
    Array.from({ length: 21 }, (_, at) => ({
      x: start.x + ((end.x - start.x) * at) / 20,
      y: start.y + ((end.y - start.y) * at) / 20,
    })),
  )
  const isCovered = (point: Point): boolean =>
    places.some(
      (place) =>
        distance(place, point) < NODE_RADIUS ||
        overlaps({ ...point, width: 0, height: 0 }, labelBoxOf(place)),
    )
  expect(points.filter(isCovered)).toEqual([])
})

test('a one-way failure is two separate arrows, and the broken one starts at the member that reports it', () => {
  const { places, arrows } = layoutFor({ count: 2, down: ['2>1'] })
  expect(arrows.map(({ from, to, state, isMutual }) => [from, to, state, isMutual])).toEqual([
    [1, 2, 'up', false],
    [2, 1, 'down', false],
  ])
  const [up, down] = arrows
  const reporter = places[1]
  assert(up && down && reporter)
  expect(distance(down.start, reporter)).toBeLessThan(distance(down.end, reporter))
  expect(distance(up.end, down.start)).toBeGreaterThan(10)
})

test('members keep their places when the leader changes', () => {
  expect(layoutFor({ count: 5, leaderId: 4 }).places).toEqual(layoutFor({ count: 5 }).places)
})
