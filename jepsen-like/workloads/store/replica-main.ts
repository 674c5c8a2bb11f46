/** The program of a replica: a key-value store of counters on the exported client. Any unexpected error ends it. */
import { once } from 'node:events'
import { connect, DledgerError, type Leadership } from '../../../src/client/index.ts'
import { LEASE_MS, type ReplicaSetting, type Report, type Request } from './protocol.ts'

const ATTEMPT_MS = 2_000
/** The start of a replica must outlast an outage of the whole group. */
const TIMEOUT_MS = 120_000
const SNAPSHOT_EVERY = 25

type Counters = Record<string, number>

interface Command {
  readonly type: 'add' | 'set'
  readonly key: string
  readonly value: number
}

interface Result {
  readonly value: number
  readonly token?: number
}

process.on('disconnect', () => process.exit(1))
const { endpoints, ledger: name, label, hasElection } = JSON.parse(process.argv[2] ?? '') as ReplicaSetting
const client = await connect({
  endpoints,
  timeoutMs: TIMEOUT_MS,
  attemptTimeoutMs: ATTEMPT_MS,
  onError: ({ code, message }) => console.error(new Date(), code, message),
})
const ledger = client.ledger(name)
const replica = await ledger.replicate<Counters, Command, number>({
  initial: () => ({}),
  snapshotEvery: SNAPSHOT_EVERY,
  apply(counters, { type, key, value }) {
    const sum = type === 'add' ? (counters[key] ?? 0) + value : value
    counters[key] = sum
    return sum
  },
  save: (counters) => JSON.stringify(counters),
  load(bytes) {
    report({ type: 'loaded' })
    return JSON.parse(Buffer.from(bytes).toString()) as Counters
  },
})
let leadership: Leadership | undefined
/** By key, the writer's latest read-modify-write, for which the next one waits. */
const updates = new Map<string, Promise<unknown>>()

process.on('message', (request: Request) => void serve(request))
report({ type: 'ready' })
await Promise.all([replica.stopped, ...(hasElection ? [campaign()] : [])])

async function campaign(): Promise<never> {
  for (;;) {
    leadership = await ledger.lead({ label, leaseMs: LEASE_MS })
    report({ type: 'elected' })
    if (!leadership.signal.aborted) await once(leadership.signal, 'abort')
    report({ type: 'deposed' })
  }
}

async function serve(request: Request): Promise<void> {
  const { id } = request
  try {
    report({ type: 'ok', id, ...(await execute(request)) })
  } catch (error) {
    if (!(error instanceof DledgerError)) throw error
    report({ type: 'failed', id, code: error.code, message: error.message, outcome: error.outcome })
  }
}

async function execute({ operation, hold }: Request): Promise<Result> {
  if (operation.f === 'read') return { value: await read(operation.key) }
  const { key, amount } = operation
  if (!hasElection) {
    if (hold) await waitForResume()
    return { value: await replica.propose({ type: 'add', key, value: amount }) }
  }
  const update = Promise.allSettled([updates.get(key)]).then(() => readModifyWrite(key, amount, hold))
  updates.set(key, update)
  return update
}

/** Only the token keeps a deposed writer from overwriting the additions of its successor. */
async function readModifyWrite(key: string, amount: number, hold: boolean): Promise<Result> {
  const own = leadership
  if (own === undefined || own.signal.aborted)
    throw new DledgerError('CANCELLED', `${label} is not the writer`)
  const { token } = own
  const value = (await read(key)) + amount
  if (hold) await waitForResume()
  try {
    return { value: await replica.propose({ type: 'set', key, value }, { token }), token }
  } catch (error) {
    // The proposal could still arrive after the next read. A new token rules that out.
    if (error instanceof DledgerError && error.outcome === 'unknown') await own.resign()
    throw error
  }
}

async function read(key: string): Promise<number> {
  return (await replica.read())[key] ?? 0
}

async function waitForResume(): Promise<void> {
  const resumed = once(process, 'SIGCONT')
  report({ type: 'holding' })
  await resumed
}

function report(message: Report): void {
  process.send?.(message)
}
