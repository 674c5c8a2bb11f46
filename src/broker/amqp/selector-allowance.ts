/**
 * Limits the selector work of each user in one batch. A batch carries the requests of all users of a member, so costly
 * takes must not make it wait. A take beyond the allowance is postponed, and its link asks again behind the other requests.
 */
import { TURN_UNITS } from '../../base/scheduler.ts'
import type { Link } from '../machine/amqp/amqp-rows.ts'

const ALLOWANCE_UNITS = TURN_UNITS / 2

/** The units that remain. A take subtracts what it uses. */
export interface Allowance {
  units: number
}

/**
 * The allowance of each link that has a selector. A user has two: one for the links that were postponed most often, so
 * that no link starves, and one for the other links.
 */
export function selectorAllowances(
  links: readonly Link[],
  postponedTakes: (link: Link) => number,
): ReadonlyMap<Link, Allowance> {
  const allowances = new Map<Link, Allowance>()
  const byUser = new Map<string, { most: number; oldest: Allowance; others: Allowance }>()
  const selecting = links.filter(({ fields }) => fields.source.selector !== '')
  for (const link of selecting.sort((one, other) => postponedTakes(other) - postponedTakes(one))) {
    const { user } = link.connection.fields
    const ofUser = byUser.get(user) ?? {
      most: postponedTakes(link),
      oldest: { units: ALLOWANCE_UNITS },
      others: { units: ALLOWANCE_UNITS },
    }
    byUser.set(user, ofUser)
    allowances.set(link, postponedTakes(link) === ofUser.most ? ofUser.oldest : ofUser.others)
  }
  return allowances
}
