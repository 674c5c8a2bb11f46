/** The configuration file of one member of a bench's group. */
import { stringify } from 'yaml'

/** The value of `cluster`, which certificates name too. */
export const CLUSTER_NAME = 'bench'

/** What a group is founded with, and what a member names that joins it later. */
export const CLUSTER_ID = 'bench'

/** The name of the group that is founded with so many members. */
export function groupOf(count: number): string {
  return `bench-${count}`
}

/** Where one member runs: its address, and what its command line starts with to run there. */
export interface MemberPlace {
  readonly id: number
  readonly host: string
  readonly clientPort: number
  readonly peerPort: number
  readonly prefix: readonly string[]
}

/** YAML for `dledger broker -c`, with the keys of `more` besides. */
export function memberConfig(
  place: MemberPlace,
  all: readonly MemberPlace[],
  dataFolder: string,
  more: Readonly<Record<string, unknown>> = {},
): string {
  return stringify({
    cluster: CLUSTER_NAME,
    group: groupOf(all.length),
    id: place.id,
    bootstrap: CLUSTER_ID,
    data: dataFolder,
    members: all.map((other) => ({
      id: other.id,
      client: `${other.host}:${other.clientPort}`,
      peer: `${other.host}:${other.peerPort}`,
    })),
    ...more,
  })
}
