/** Named broker groups for a bench or a chaos run, and joining them into a cluster. */
import { join } from 'node:path'
import { sleep } from './children.ts'
import { runCli } from './cli.ts'
import { type Cluster, type ClusterOptions, startMembers } from './cluster.ts'
import type { MemberPlace } from './member-config.ts'

/** A new group refuses to join until it has raised its format level. */
const JOIN_MS_MAX = 30_000
const JOIN_RETRY_MS = 250

/** Starts the group `name` with its files in a subdirectory of that name. Its members get the ids from 1. */
export function startGroup(
  name: string,
  places: readonly MemberPlace[],
  folder: string,
  options: ClusterOptions = {},
): Promise<Cluster> {
  const numbered = places.map((place, n) => ({ ...place, id: n + 1 }))
  const config = { ...options.config, group: name, bootstrap: name }
  return startMembers(numbered, join(folder, name), { ...options, config })
}

/** Joins the groups, and waits until their members have applied the change. */
export async function joinGroups(groups: readonly Cluster[]): Promise<void> {
  const endpoints = groups.map((group) => group.addresses()[0]).join(',')
  const end = Date.now() + JOIN_MS_MAX
  for (;;) {
    try {
      await runCli(['cluster', 'join', '-e', endpoints])
      break
    } catch (error) {
      if (Date.now() > end) throw error
      await sleep(JOIN_RETRY_MS)
    }
  }
  await Promise.all(groups.map((group) => group.healthy()))
}
