/** The official Java clients, each as one application that outlives every fault. */
import { join } from 'node:path'
import { CLIENTS, environment } from '../interop/classic/driver/clients.ts'
import { Agent } from '../interop/driver/agent.ts'
import { build, LANGUAGES, type Program } from '../interop/driver/languages.ts'
import type { Protocol } from './protocols.ts'
import type { Run } from './run.ts'
import type { Site } from './site.ts'

const JAVA_GRPC = LANGUAGES.find(({ name }) => name === 'java') as Program
const JAVA_CLASSIC = CLIENTS.find(({ name }) => name === 'java5') as Program

/** A build blocks the event loop, so it must precede all connections: a member closes one that does not answer its pings. */
export function buildStockClients(): void {
  for (const program of [JAVA_GRPC, JAVA_CLASSIC]) build(program)
}

export function javaGrpc(run: Run, site: Site): Protocol {
  const endpoints = site.members.map(({ addresses }) => addresses.client)
  const agent = startAgent(run, JAVA_GRPC, endpoints)
  const start = starterOf(agent)
  return async ({ topic, user, deliver }) => {
    agent.on('push', ({ body }) => deliver(body))
    await start('producer', { topics: [topic], ...user })
    await start('push', { group: topic, topic, expression: '*', sql: false, ...user })
    return (body) => agent.send('producer', topic, body)
  }
}

export function javaClassic(run: Run, site: Site): Protocol {
  const nameServers = new Set(site.members.map(({ addresses }) => addresses.nameServer))
  const agent = startAgent(run, JAVA_CLASSIC, [...nameServers])
  const start = starterOf(agent)
  return async ({ topic, user, deliver }) => {
    agent.on('consumer', ({ body }) => deliver(body))
    await start('producer', { group: `${topic}-producer`, ...user })
    await start('consumer', { kind: 'push', group: topic, topic, ...user })
    return (body) => agent.ask('send', { name: 'producer', topic, messages: [{ body }], mode: 'sync' })
  }
}

/** Starts one client of each kind, named after it. Later sessions keep that client, so it must recover by itself. */
function starterOf(agent: Agent): (kind: string, fields: object) => Promise<void> {
  const starts = new Map<string, Promise<unknown>>()
  return async (kind, fields) => {
    if (!starts.has(kind)) starts.set(kind, agent.ask(kind, { name: kind, ...fields }))
    try {
      await starts.get(kind)
    } catch (error) {
      starts.delete(kind)
      throw error
    }
  }
}

function startAgent(run: Run, program: Program, endpoints: readonly string[]): Agent {
  const folder = join(run.output, program.name)
  const agent = new Agent({
    language: program.name,
    command: build(program),
    endpoints: endpoints.join(';'),
    tls: true,
    env: environment(folder),
    folder,
  })
  run.signal.addEventListener('abort', () => void agent.end())
  return agent
}
