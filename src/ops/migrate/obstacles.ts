/** What fails the proof of a migration besides missing copies: whatever is pending or different, and not carried. */

/** `--accept` takes these names. */
export const OBSTACLE_KINDS = ['brokers', 'delayed', 'in-flight', 'settings', 'transactions'] as const

export type ObstacleKind = (typeof OBSTACLE_KINDS)[number]

export interface Obstacle {
  readonly kind: ObstacleKind
  /** What stays behind, and the remedy. */
  readonly text: string
}
