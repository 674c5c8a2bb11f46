/** Unique names for a run's resources, because an externally managed group keeps them across runs. */
import { randomBytes } from 'node:crypto'

const RUN = randomBytes(4).toString('hex')

/** A topic, group or ledger name that is unique to this run. */
export function ownName(name: string): string {
  return `jepsen-${RUN}-${name}`
}
