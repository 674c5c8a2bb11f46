/** The geometry of a group's diagram, in SVG user units. A member's position depends only on the order of ids. Pure. */
import type { LinkState, Pair } from './topology.ts'

export const NODE_RADIUS = 26
export const LABEL_WIDTH = 150
export const LABEL_LINE_HEIGHT = 16
export const LABEL_LINES_MAX = 3
/** Between a member's center and its label or the end of an arrow. */
const CLEARANCE = NODE_RADIUS + 11
const LABEL_HEIGHT = LABEL_LINE_HEIGHT * LABEL_LINES_MAX
/** Between the center line of a pair and each of its two arrows. */
const LANE_OFFSET = 8
/** Marks are off the middle, where the diagonals of an even ring cross and the opposite arrow has its own mark. */
const MARK_SHARE = 0.36

export interface Point {
  readonly x: number
  readonly y: number
}

export interface Place extends Point {
  readonly id: number
  /** The side of the member that faces away from all links. */
  readonly labelSide: 'above' | 'below' | 'left' | 'right'
}

export interface Box extends Point {
  readonly width: number
  readonly height: number
}

export interface Arrow {
  readonly from: number
  readonly to: number
  readonly state: LinkState
  /** Both directions have this state, and share the arrow. */
  readonly isMutual: boolean
  readonly start: Point
  readonly end: Point
  /** Where a broken link is crossed out. */
  readonly mark: Point
}

export interface Layout {
  readonly box: Box
  /** Without the labels. */
  readonly ringBox: Box
  readonly places: readonly Place[]
  readonly arrows: readonly Arrow[]
}

/** Places the members clockwise on a ring, and one arrow for each pair, or two where its directions differ. */
export function layoutOf(ids: readonly number[], pairs: readonly Pair[]): Layout {
  const count = ids.length
  const radius = count === 1 ? 0 : 70 + 14 * count
  // An odd ring has a member at the top, and an even ring has an edge there.
  const firstAngle = count % 2 === 1 ? 0 : -Math.PI / count
  const places = ids.map((id, at): Place => {
    const angle = firstAngle + (2 * Math.PI * at) / count
    const [x, y] = [Math.sin(angle), -Math.cos(angle)]
    return { id, x: x * radius * 1.15, y: y * radius, labelSide: labelSideOf(x, y, count) }
  })
  const arrows = pairs.flatMap(({ a, b, forward, backward }) => {
    const [one, other] = [a, b].map((id) => places.find((place) => place.id === id))
    if (one === undefined || other === undefined) return []
    if (forward === backward) return [arrowOf(one, other, forward, true)]
    return [arrowOf(one, other, forward, false), arrowOf(other, one, backward, false)]
  })
  const ringBox = boundsOf(places.map(nodeBoxOf))
  return { box: boundsOf([ringBox, ...places.map(labelBoxOf)]), ringBox, places, arrows }
}

/** The room that is reserved for a member's label. */
export function labelBoxOf({ x, y, labelSide }: Place): Box {
  const corner = {
    above: { x: x - LABEL_WIDTH / 2, y: y - CLEARANCE - LABEL_HEIGHT },
    below: { x: x - LABEL_WIDTH / 2, y: y + CLEARANCE },
    left: { x: x - CLEARANCE - LABEL_WIDTH, y: y - LABEL_HEIGHT / 2 },
    right: { x: x + CLEARANCE, y: y - LABEL_HEIGHT / 2 },
  }[labelSide]
  return { ...corner, width: LABEL_WIDTH, height: LABEL_HEIGHT }
}

export function nodeBoxOf({ x, y }: Point): Box {
  return { x: x - CLEARANCE, y: y - CLEARANCE, width: 2 * CLEARANCE, height: 2 * CLEARANCE }
}

function labelSideOf(x: number, y: number, count: number): Place['labelSide'] {
  if (count <= 2) return 'below'
  if (count > 4 && Math.abs(x) > 0.6) return x < 0 ? 'left' : 'right'
  return y < 0 ? 'above' : 'below'
}

function arrowOf(from: Place, to: Place, state: LinkState, isMutual: boolean): Arrow {
  const length = Math.hypot(to.x - from.x, to.y - from.y)
  const [dx, dy] = [(to.x - from.x) / length, (to.y - from.y) / length]
  const offset = isMutual ? 0 : LANE_OFFSET
  const at = (distance: number): Point => ({
    x: from.x + dx * distance + dy * offset,
    y: from.y + dy * distance - dx * offset,
  })
  const mark = at(CLEARANCE + (length - 2 * CLEARANCE) * MARK_SHARE)
  return {
    from: from.id,
    to: to.id,
    state,
    isMutual,
    start: at(CLEARANCE),
    end: at(length - CLEARANCE),
    mark,
  }
}

function boundsOf(boxes: readonly Box[]): Box {
  if (boxes.length === 0) return { x: 0, y: 0, width: 0, height: 0 }
  const x = Math.min(...boxes.map((box) => box.x))
  const y = Math.min(...boxes.map((box) => box.y))
  const width = Math.max(...boxes.map((box) => box.x + box.width)) - x
  return { x, y, width, height: Math.max(...boxes.map((box) => box.y + box.height)) - y }
}
