/** The sites of a run with `--sites`: three voters and three standbys on two sites, or five voters on three. */
import { runCli } from '../../harness/clients/cli.ts'
import type { ConfigKeys, Group } from '../../harness/group.ts'
import type { Member, MemberPlace } from '../../harness/member.ts'
import { eventually } from '../../harness/wait.ts'

export interface Layout {
  /** The site of each member, in the order of the ids. */
  readonly sites: readonly string[]
  /** The first members found the group. The others are added as standbys. */
  readonly founderCount: number
  readonly config: ConfigKeys
}

/** By the number of sites. */
export const LAYOUTS = {
  1: { sites: ['', '', ''], founderCount: 3, config: {} },
  2: { sites: ['a', 'a', 'a', 'b', 'b', 'b'], founderCount: 3, config: {} },
  3: {
    sites: ['a', 'a', 'b', 'b', 'c'],
    founderCount: 5,
    config: { raft: { priorities: { 1: 2, 2: 2, 3: 1, 4: 1 } } },
  },
} as const satisfies Record<number, Layout>

export type SiteCount = keyof typeof LAYOUTS

export function membersAt({ members }: Group, { sites }: Layout, site: string): Member[] {
  return members.filter((_, n) => sites[n] === site)
}

/** The members in an order that alternates between the sites, so that clients begin at every site. */
export function interleaved({ members }: Group, { sites }: Layout): Member[] {
  const rankOf = (member: Member): number => {
    const n = members.indexOf(member)
    return n - sites.indexOf(sites[n] ?? '')
  }
  return members.toSorted((a, b) => rankOf(a) - rankOf(b))
}

/** Names the site of the voters, and adds a standby at each of `places`, by the commands that an operator uses. */
export async function addStandbys(
  group: Group,
  { sites }: Layout,
  places: readonly MemberPlace[],
): Promise<void> {
  const voters = [...group.members]
  const endpoints = group.endpoints.join()
  const command = (id: number, ...words: string[]): Promise<string> =>
    runCli(['member', ...words, '--site', sites[id - 1] ?? '', '--endpoints', endpoints])
  for (const place of places) await group.grow(place)
  for (const { id } of voters) await command(id, 'update', `${id}`)
  for (const { id, peerAddress, endpoint, admin } of group.members.slice(voters.length)) {
    await eventually(() => admin.call('DescribeMember', {}))
    await command(id, 'add', '--standby', '--id', `${id}`, '--peer', peerAddress, '--client', endpoint)
  }
  await group.healthy()
}
