/** The systems that stock clients are measured on, each with its name server. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { routed } from '../../harness/clients/classic-calls.ts'
import type { Group } from '../../harness/group.ts'
import { apacheJars } from '../../harness/java.ts'
import { NameServerProcess } from '../../harness/name-server.ts'
import { serverPort } from '../../harness/ports.ts'
import { killHard, projectFolder } from '../../harness/processes.ts'
import { createUser, generateAuth, generateTls, newCredentials } from '../../harness/secure-group.ts'
import type { Credentials } from '../../src/rpc/client-security.ts'
import { startBuild } from '../support/builds.ts'
import { startApache } from '../classic/apache.ts'
import { profilerArguments } from '../meters/cpu-profile.ts'
import type { StockClient } from './clients.ts'
import { JVM, type Proxy, startProxy } from './proxy.ts'

export interface Servers {
  readonly name: string
  readonly credentials?: Credentials
  /** Of all server processes. */
  pids(): number[]
  leaderPid(): Promise<number>
  /** Creates the topics, and returns the address that a client of `protocol` is configured with. */
  prepare(protocol: StockClient['protocol'], topics: readonly string[]): Promise<string>
  close(): Promise<void>
}

export interface Build {
  /** The Node executable. */
  readonly node: string
  readonly isProfiled?: boolean
}

/** Three members with the TLS and access control of `dledger init`. A gRPC client is given a follower. */
export async function startMembers(
  { node, isProfiled = false }: Build,
  folder: string,
): Promise<Servers & { readonly group: Group; readonly nodeVersion: string }> {
  const nodeVersion = execFileSync(node, ['-p', 'process.versions.node'], { encoding: 'utf8' }).trim()
  const auth = generateAuth(folder)
  const tls = await generateTls(folder, ['127.0.0.1'])
  const names = new NameServerProcess(`127.0.0.1:${await serverPort()}`, folder, {
    config: tls.nameServer,
    node,
  })
  names.start()
  const config = {
    ...auth.member,
    ...tls.member,
    namespaces: { isolate: true },
    routes: { listMembers: true },
    nameServers: [names.address],
  }
  const nodeOptions = (id: number): string[] => (isProfiled ? profilerArguments(folder, id) : [])
  const security = { credentials: auth.credentials, tls: { caPath: tls.caPath } }
  const group = await startBuild(projectFolder(), { folder, config, node, nodeOptions }, true, security)
  const credentials = newCredentials('application')
  await createUser(group.member(1).endpoint, credentials, ['Topic:*', 'Group:*'])
  return {
    name: `dledger on Node ${nodeVersion}`,
    group,
    nodeVersion,
    credentials,
    pids: () => [...group.pids, names.pid],
    leaderPid: async () => (await group.leader()).pid,
    async prepare(protocol, topics) {
      for (const topic of topics) await group.createTopic(topic)
      if (protocol === 'grpc') return group.others(await group.healthy())[0]?.endpoint ?? ''
      for (const topic of topics) await routed(names.address, topic)
      return names.address
    },
    close: async () => void (await Promise.all([group.close(), names.kill()])),
  }
}

/** Apache RocketMQ accepts TLS by default, and runs without access control. Its proxy starts with the first gRPC client. */
export async function startBrokers(
  mode: 'sync-flush' | 'controller',
  jars: string,
  folder: string,
): Promise<Servers> {
  const classPath = join(await apacheJars(jars), '*')
  const brokers = await startApache(mode, { classPath, folder, jvm: JVM })
  let proxy: Proxy | undefined
  return {
    name: brokers.name,
    pids: () =>
      [...brokers.processes(), brokers.nameServerProcess, proxy?.process].flatMap(
        (child) => child?.pid ?? [],
      ),
    leaderPid: async () => brokers.processes()[await brokers.leader()]?.pid ?? 0,
    async prepare(protocol, topics) {
      await Promise.all(topics.map((topic) => brokers.createTopic(topic)))
      if (protocol === 'classic') return brokers.nameServer
      proxy ??= await startProxy(classPath, folder, brokers)
      return proxy.address
    },
    close: async () => void (await Promise.all([brokers.close(), proxy && killHard(proxy.process)])),
  }
}
