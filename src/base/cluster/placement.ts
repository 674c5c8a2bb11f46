/**
 * Which broker group takes an ordered key (a FIFO message group or a lite topic), by rendezvous hashing: adding a group
 * moves keys only to it, and removing one moves only its keys. The state machine uses this function, so it is part of
 * format level 7 and must never change.
 *
 * Pure.
 */
import { assert } from '../assert.ts'
import type { Placement } from './broker-groups.ts'
import { utf8 } from '../bytes.ts'
import { FNV_START, hash64, mix } from '../encoding/hash64.ts'

const FNV_PRIME = 0x01000193

/** The owner of a key, given as text or as its `hash64`, which a stored header holds. The order of `groups` is irrelevant. */
export function ownerOf(key: string | bigint, groups: readonly string[]): string {
  const hash = typeof key === 'string' ? hash64(utf8(key)) : key
  return ownerOfHash(Number(hash >> 32n), Number(hash & 0xffff_ffffn), groups)
}

/** As `ownerOf`, for the two halves of the hash. Allocates nothing. */
export function ownerOfHash(upper: number, lower: number, groups: readonly string[]): string {
  let owner: string | undefined
  let best = -1
  for (const group of groups) {
    const score = mix(mix(seedOf(group) ^ upper) ^ lower)
    if (owner !== undefined && (score < best || (score === best && group > owner))) continue
    owner = group
    best = score
  }
  assert(owner !== undefined, 'a placement has a group')
  return owner
}

/** Whether two placements are equal, epoch included. */
export function isSamePlacement(one: Placement | undefined, other: Placement | undefined): boolean {
  return (
    one?.epoch === other?.epoch &&
    one?.groups.join() === other?.groups.join() &&
    one?.next?.join() === other?.next?.join()
  )
}

/** FNV-1a of a group name, which is ASCII. */
function seedOf(group: string): number {
  let hash = FNV_START
  for (let at = 0; at < group.length; at++) hash = Math.imul(hash ^ group.charCodeAt(at), FNV_PRIME)
  return mix(hash)
}
