/**
 * What everything runs against. Clients connect to a group of three members on three addresses of this machine and one port,
 * which may be joined with a second group.
 */
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { stringify } from 'yaml'
import type { Group } from '../../../../harness/group.ts'
import { groupName, JoinedGroups } from '../../../../harness/joined-groups.ts'
import type { Member } from '../../../../harness/member.ts'
import { freePort, isFree } from '../../../../harness/ports.ts'
import { loadOrCreateCertificate } from '../../../../src/rpc/tls/certificate.ts'
import { GROUP_NAME, noHosts, withHosts } from './hosts.ts'
import type { Language } from './languages.ts'
import type { Layout } from './options.ts'
import { newCredentials, Users } from './users.ts'

export const HOSTS = ['127.0.0.1', '127.0.0.2', '127.0.0.3'] as const
const PORT_TRIES = 20

export class Cluster {
  /** The group that clients connect to. */
  readonly group: Group
  /** The broker groups that topics are created on; empty with one group. */
  readonly topicGroups: readonly string[]
  /** Follows the names of results, to tell the topic layouts apart. */
  readonly suffix: string
  readonly port: number
  /** The authority that signed the members' certificate, as PEM. */
  readonly caPath: string
  /** `undefined` without access control. */
  readonly users: Users | undefined
  readonly #folder: string
  readonly #groups: JoinedGroups

  private constructor(
    groups: JoinedGroups,
    layout: Layout | undefined,
    port: number,
    caPath: string,
    folder: string,
    users?: Users,
  ) {
    this.users = users
    this.#groups = groups
    this.group = groups.group(0)
    this.topicGroups = layout === undefined ? [] : (layout === 'both' ? [0, 1] : [1]).map(groupName)
    this.suffix = layout === undefined ? '' : ` (${layout})`
    this.port = port
    this.caPath = caPath
    this.#folder = folder
  }

  /** With `enforces`, every call needs credentials. With a `layout`, there are two groups. */
  static async start(
    enforces: boolean,
    layout: Layout | undefined,
    longElections: boolean,
  ): Promise<Cluster> {
    const folder = mkdtempSync(join(tmpdir(), 'dledger-interop-'))
    const { caPath } = await loadOrCreateCertificate(folder, [GROUP_NAME, ...HOSTS], Date.now())
    const port = await portOnAll()
    const user = enforces ? newCredentials('operator') : undefined
    const firstUserFile = join(folder, 'first-user.yaml')
    if (user !== undefined) writeFileSync(firstUserFile, stringify(user), { mode: 0o600 })
    const groups = await JoinedGroups.start({
      groups: layout === undefined ? 1 : 2,
      group: (index) => ({
        count: HOSTS.length,
        user,
        longElections,
        ...(index === 0 && { clientAddress: (id: number) => `${HOSTS[id - 1]}:${port}` }),
        config: {
          tls: { cert: join(folder, 'server.crt'), key: join(folder, 'server.key') },
          ...(enforces && { auth: { mode: 'enforce', firstUserFile } }),
        },
      }),
    })
    const users = user && new Users(groups.member(0).endpoint, user)
    await users?.ready()
    return new Cluster(groups, layout, port, caPath, folder, users)
  }

  /** The addresses of all members as this language takes them, and what must stand before its command. */
  all(language: Language, first: Member): { endpoints: string; before: readonly string[] } {
    const members = [first, ...this.group.others(first)]
    if (language.several === 'list')
      return { endpoints: members.map((member) => member.endpoint).join(';'), before: [] }
    const why = noHosts()
    if (why !== '') throw new Error(`${language.name} needs a host name with three addresses: ${why}`)
    const before = withHosts(this.#folder, members.map(hostOf))
    return { endpoints: `${GROUP_NAME}:${this.port}`, before }
  }

  /** The leader of the last group: the second, if there are two. */
  lastLeader(): Promise<Member> {
    return this.#groups.group(this.#groups.groups.length - 1).leader()
  }

  memberAt(host: string): Member | undefined {
    return this.group.members.find((member) => hostOf(member) === host)
  }

  /** Ends the members; what they logged is kept in `folder`. */
  async close(folder: string): Promise<void> {
    for (const [index, { members }] of this.#groups.groups.entries()) {
      const prefix = index === 0 ? '' : `${groupName(index)}-`
      for (const { id, logFile } of members) cpSync(logFile, join(folder, `${prefix}member-${id}.log`))
    }
    this.users?.close()
    await this.#groups.close()
    rmSync(this.#folder, { recursive: true, force: true })
  }
}

function hostOf(member: Member): string {
  return member.endpoint.slice(0, member.endpoint.indexOf(':'))
}

/** A port that is free on all three addresses. */
async function portOnAll(): Promise<number> {
  for (let n = 0; n < PORT_TRIES; n++) {
    const port = await freePort()
    const free = await Promise.all(HOSTS.map((host) => isFree(port, host)))
    if (free.every((one) => one)) return port
  }
  throw new Error('found no port that is free on all three addresses')
}
