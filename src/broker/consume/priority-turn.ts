/** Selects the receives that follow priority (RocketMQ: priority.factor), by counting, so the share is exact. Pure. */
import { PRIORITY_FACTOR_MAX } from '../../base/limits.ts'

/** The order in which one receive visits the queues. */
export interface PriorityTurn {
  readonly byPriority: boolean
  /** The number of earlier receives of the same kind. If all kinds counted, some queues would never be first. */
  readonly turn: number
}

/** Of any 100 consecutive rotations, `factor` follow priority, with the others spread evenly between them. */
export function priorityTurn(rotation: number, factor: number): PriorityTurn {
  const before = Math.ceil((rotation * factor) / PRIORITY_FACTOR_MAX)
  const byPriority = Math.ceil(((rotation + 1) * factor) / PRIORITY_FACTOR_MAX) > before
  return { byPriority, turn: byPriority ? before : rotation - before }
}
