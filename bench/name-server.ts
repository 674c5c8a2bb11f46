/**
 * CPU time of a name server's handlers with 100 simulated groups and 10,000 topics, relative to one group with one
 * topic. It includes decoding and encoding but no transport, whose constant cost would hide a difference.
 */
import { pino } from 'pino'
import { nameService } from '../src/namesrv/service.ts'
import type { DescribeTopicRouteRequest, RegisterRequest } from '../src/rpc/generated/namesrv-types.ts'
import { codecOf } from '../src/rpc/protos.ts'
import type { CallContext, UnaryMethod } from '../src/rpc/service.ts'
import { RealClock } from '../src/store/real-clock.ts'

const ROUNDS = 9
const MEMBER_IDS = [1, 2, 3]
const TOPICS_PER_GROUP = 100

const registrations = codecOf<RegisterRequest>('dledger.v1.RegisterRequest')
const queries = codecOf<DescribeTopicRouteRequest>('dledger.v1.DescribeTopicRouteRequest')
const context: CallContext = {
  metadata: () => undefined,
  peer: '127.0.0.1:1',
  localAddress: '127.0.0.1:2',
  deadlineMono: Number.POSITIVE_INFINITY,
  signal: new AbortController().signal,
}

interface Load {
  readonly handle: UnaryMethod
  readonly requests: readonly Buffer[]
}

async function nameServer(
  groups: number,
  topicsPerGroup: number,
): Promise<Record<'route' | 'register', Load>> {
  const methods = nameService({ clock: new RealClock(), logger: pino({ level: 'silent' }) })
  const handler = (name: string): UnaryMethod => {
    const method = methods.find(({ path }) => path.endsWith(`/${name}`))
    if (method?.type !== 'unary') throw new Error(`no unary method ${name}`)
    return method.handle
  }
  const route = { handle: handler('DescribeTopicRoute'), requests: [] as Buffer[] }
  const register = { handle: handler('Register'), requests: [] as Buffer[] }
  for (let group = 0; group < groups; group++) {
    const topics = Array.from({ length: topicsPerGroup }, (_, n) => ({
      name: `topic-${group}-${n}`,
      queueCount: 8,
    }))
    route.requests.push(...topics.map(({ name }) => queries.encode({ topic: name })))
    const members = MEMBER_IDS.map((id) => ({
      id,
      clientEndpoint: `10.0.${group}.${id}:8081`,
      peerEndpoint: `10.0.${group}.${id}:40911`,
    }))
    const shared = { clusterId: `id-${group}`, group: `broker-${group}`, members, leaderId: 1, term: 1 }
    for (const memberId of MEMBER_IDS) {
      register.requests.push(
        registrations.encode({ ...shared, memberId, topics: memberId === 1 ? topics : [] }),
      )
    }
  }
  for (const request of register.requests) await register.handle(context, request)
  return { route, register }
}

async function microseconds({ handle, requests }: Load, calls: number): Promise<number> {
  const start = process.cpuUsage()
  for (let done = 0; done < calls; done += requests.length) {
    for (const request of requests) await handle(context, request)
  }
  const { user, system } = process.cpuUsage(start)
  return (user + system) / calls
}

/** Prints the medians of alternating rounds. */
async function compare(what: string, small: Load, large: Load, calls: number): Promise<void> {
  const rounds: (readonly [number, number])[] = []
  for (let round = 0; round < ROUNDS; round++) {
    rounds.push([await microseconds(small, calls), await microseconds(large, calls)])
  }
  const median = (values: number[]): string => (values.sort((a, b) => a - b)[ROUNDS >> 1] ?? 0).toFixed(2)
  console.log(
    `${what}: 1 group ${median(rounds.map(([one]) => one))} µs, 100 groups ${median(rounds.map(([, many]) => many))} µs, ` +
      `ratio ${median(rounds.map(([one, many]) => many / one))}`,
  )
}

const large = await nameServer(100, TOPICS_PER_GROUP)
await compare('route query', (await nameServer(1, 1)).route, large.route, 20_000)
await compare('registration', (await nameServer(1, TOPICS_PER_GROUP)).register, large.register, 1_500)
