/** What classic clients connect to: a name server and one or two joined broker groups of three members, all real processes. */
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { groupName, JoinedGroups } from '../../../../../harness/joined-groups.ts'
import { NameServerProcess } from '../../../../../harness/name-server.ts'
import { freePort } from '../../../../../harness/ports.ts'
import { PROGRAM, programOf } from '../../../../../harness/processes.ts'
import { LAST_RELEASE } from '../../../../../harness/releases.ts'
import { releaseBuild } from '../../../../../jepsen-like/builds/build.ts'
import { TOPIC_TYPE_MIXED } from '../../../../../src/broker/machine/catalog/topics.ts'
import { loadOrCreateCertificate } from '../../../../../src/rpc/tls/certificate.ts'
import { Caller } from '../../../integration/calls/caller.ts'
import { newCredentials, Users } from '../../driver/users.ts'
import { eventually, mustEqual } from './checks.ts'

export const CLUSTER_NAME = 'DefaultCluster'

export interface Cluster {
  readonly nameServer: string
  readonly groups: JoinedGroups
  /** `undefined` without access control. */
  readonly users: Users | undefined
  /** Creates a topic for every message type on all broker groups, and waits until the name server has its route. */
  createTopic(name: string, queueCount: number): Promise<void>
  /** Stops all processes. Their logs are kept. */
  close(): Promise<void>
}

export interface ClusterOptions {
  readonly groups: number
  /** Every request to a member needs credentials. */
  readonly auth: boolean
  /** The members start with the last release instead of this build. */
  readonly upgrade: boolean
}

/** Logs are written to the directory `logs`. */
export async function startCluster(options: ClusterOptions, logs: string): Promise<Cluster> {
  const { groups: groupCount, auth } = options
  const directory = mkdtempSync(join(tmpdir(), 'dledger-classic-'))
  const program = options.upgrade ? programOf(releaseBuild(LAST_RELEASE.commit)) : PROGRAM
  await loadOrCreateCertificate(directory, ['127.0.0.1'], Date.now())
  const tls = { cert: join(directory, 'server.crt'), key: join(directory, 'server.key') }
  const nameServer = `127.0.0.1:${await freePort()}`
  const nameServerProcess = new NameServerProcess(nameServer, logs, { config: { tls } })
  nameServerProcess.start()
  const user = auth ? newCredentials('operator') : undefined
  const firstUserFile = join(directory, 'first-user.yaml')
  if (user !== undefined) writeFileSync(firstUserFile, stringify(user), { mode: 0o600 })
  const config = {
    cluster: CLUSTER_NAME,
    tls,
    nameServers: [nameServer],
    remoting: { listen: '127.0.0.1:0', vip: false, autoCreateTopics: true },
    transactions: { checkAfterMs: 3_000, checkIntervalMs: 3_000 },
    ...(!options.upgrade && { namespaces: { isolate: true } }),
    ...(auth && { auth: { mode: 'enforce', firstUserFile } }),
  }
  const groups = await JoinedGroups.start({
    groups: groupCount,
    group: () => ({ count: 3, user, config, program, longElections: true }),
  })
  const users = user && new Users(groups.member(0).endpoint, user)
  await users?.ready()
  const routing = new Caller(nameServer, 'operator')
  return {
    nameServer,
    groups,
    users,
    async createTopic(name, queueCount) {
      const brokerGroups = groupCount === 1 ? [] : groups.groups.map((_, index) => groupName(index))
      await groups
        .member(0)
        .admin.call('CreateTopic', { name, queueCount, messageType: TOPIC_TYPE_MIXED, brokerGroups })
      await eventually(async () => {
        const { groups: holders } = await routing.ask('dledger.v1.NameServer/DescribeTopicRoute', {
          topic: name,
        })
        mustEqual(holders.length, groupCount, `broker groups in the route of ${name}`)
      })
    },
    async close() {
      routing.close()
      for (const [index, { members }] of groups.groups.entries()) {
        for (const { id, logFile } of members) cpSync(logFile, join(logs, `${groupName(index)}-${id}.log`))
      }
      users?.close()
      await nameServerProcess.kill()
      await groups.close()
      rmSync(directory, { recursive: true, force: true })
    },
  }
}
