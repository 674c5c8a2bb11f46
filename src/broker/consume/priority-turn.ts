/** Which receives go by priority (RocketMQ: priority.factor). They are counted and not drawn, so the share is exact. Pure. */
import { PRIORITY_FACTOR_MAX } from '../../base/limits.ts'

/** How one receive goes over the queues. */
export interface PriorityTurn {
  readonly byPriority: boolean
  /** How many of its kind came before. If all were counted, some queues would never be first. */
  readonly turn: number
}

/** Of any 100 rotations in a row `factor` go by priority, with the others spread evenly between them. */
export function priorityTurn(rotation: number, factor: number): PriorityTurn {
  const before = Math.ceil((rotation * factor) / PRIORITY_FACTOR_MAX)
  const byPriority = Math.ceil(((rotation + 1) * factor) / PRIORITY_FACTOR_MAX) > before
  return { byPriority, turn: byPriority ? before : rotation - before }
}
