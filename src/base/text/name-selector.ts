/** Selects a part of a list by name, so that a long list can be read in short calls. Pure. */
import { displayName } from './display-names.ts'
import { BrokerError } from '../errors.ts'
import { mix } from '../encoding/hash64.ts'

/** As `dledger.v1.NameSelector`. */
export interface NameSelector {
  readonly contains: string
  readonly shard: number
  readonly shardCount: number
}

/** The selected items in their order; all of them without a selector. Throws BAD_REQUEST for a shard beyond the count. */
export function selectByName<Item extends { readonly name: string }>(
  items: Iterable<Item>,
  selector: NameSelector | undefined,
): Item[] {
  if (selector === undefined) return [...items]
  const { shard } = selector
  const count = Math.max(1, selector.shardCount)
  if (shard >= count)
    throw new BrokerError('BAD_REQUEST', `the shard must be from 0 to ${count - 1}: ${shard}`)
  const text = selector.contains.toLowerCase()
  return [...items].filter(
    ({ name }) =>
      hashOf(name) % count === shard &&
      [name, displayName(name)].some((one) => one.toLowerCase().includes(text)),
  )
}

/** Rule: never changes, because broker groups of different versions must agree on the shard of a name. */
function hashOf(name: string): number {
  let hash = 0
  for (let at = 0; at < name.length; at++) hash = (Math.imul(hash, 31) + name.charCodeAt(at)) | 0
  return mix(hash)
}
