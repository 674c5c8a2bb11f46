/**
 * Cluster ids after a recovery from a lost majority: `<original id>.r<generation>-<8 random hex digits>`. From the id
 * alone, every member of the recovered cluster, even one that joins later, recognizes a peer of a superseded cluster.
 * The random part distinguishes two recoveries of one cluster. Pure.
 */
import { assert } from '../../base/assert.ts'

const RECOVERED_ID = /^(.+)\.r(\d{1,9})-[0-9a-f]{8}$/
/** With the longest suffix an id has the 100 characters that a configuration allows. */
const ROOT_CHARACTERS_MAX = 80

/** The cluster id after a recovery of `clusterId`. `random` is 8 hex digits. */
export function successorOf(clusterId: string, random: string): string {
  const { root, generation } = lineageOf(clusterId)
  const successor = `${root}.r${generation + 1}-${random}`
  assert(supersedes(successor, clusterId), 'a successor supersedes its cluster', { successor })
  return successor
}

/** Whether `clusterId` is of a later recovery of the same original cluster than `other`. */
export function supersedes(clusterId: string, other: string): boolean {
  const [own, its] = [lineageOf(clusterId), lineageOf(other)]
  return own.root === its.root && own.generation > its.generation
}

/** The id that a cluster had before all of its recoveries. */
export function rootOf(clusterId: string): string {
  return lineageOf(clusterId).root
}

/**
 * The refusal sent to a member of the superseded cluster `other`. A fenced data directory stores this sentence, from which
 * `storedSuccessor` reads `clusterId`, so its start is part of the storage format.
 */
export function supersededReason(clusterId: string, other: string): string {
  return `Superseded by a recovery: cluster "${other}" lost its majority and continues as "${clusterId}". After a site failover, run "site return". Otherwise stop this member; it can return under a new id with an empty data folder and "join: ${clusterId}"`
}

function lineageOf(clusterId: string): { readonly root: string; readonly generation: number } {
  const [, root = clusterId, generation = '0'] = RECOVERED_ID.exec(clusterId) ?? []
  return { root: root.slice(0, ROOT_CHARACTERS_MAX), generation: Number(generation) }
}
