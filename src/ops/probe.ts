/**
 * The one probe of all commands that act because a member or a host is gone. Rule: only silence can mean absence. Any other
 * failure, also an unknown one, is a refusal, because a running process may have caused it.
 */
import { connect, type Socket } from 'node:net'
import { rethrowInvariant } from '../base/assert.ts'
import { BrokerError, messageOf } from '../base/errors.ts'
import { printableLines } from '../base/text/secret-text.ts'
import { describeError, isSilence } from '../client/errors/error-description.ts'
import { splitEndpoint } from '../config/config.ts'
import type { Denial, GroupFacts, MemberFacts } from '../health/status/status-facts.ts'
import { type Ask, ASK_MS_MAX } from '../health/status/status-gather.ts'
import { denialOf } from '../health/status/verdict/status-security.ts'
import type { MemberStatus } from '../rpc/generated/admin-types.ts'

export type Probed<Answer> =
  | { readonly type: 'answers'; readonly answer: Answer }
  | Refusal
  | { readonly type: 'silent'; readonly reason: string }

export interface Refusal {
  readonly type: 'refuses'
  /** `credentials` includes a missing permission. `open-port`: a port accepts connections, but the member reports nothing. */
  readonly cause: Denial | 'open-port' | 'error'
  /** Begins with the address or the host. */
  readonly reason: string
}

export interface MemberPorts extends Pick<Ask, 'describeMember'> {
  /** As `tryPort` or `tryProcess`. */
  tryPort(address: string): Promise<void>
}

/** A transport's report of a timeout, a missing route, a closed port or an unknown name. */
export class SilenceError extends BrokerError {
  constructor(message: string) {
    super('INCOMPLETE', message)
  }
}

/** Long enough for TCP to repeat a lost SYN twice. */
const CONNECT_MS_MAX = 4_000
/** The last two are those of a blackhole route and a prohibited one. */
const SILENT_CODES: ReadonlySet<unknown> = new Set(
  'ECONNREFUSED EHOSTUNREACH EHOSTDOWN ENETUNREACH ETIMEDOUT ENOTFOUND EAI_AGAIN EINVAL EACCES'.split(' '),
)

/** Runs `ask`, which is one call to `target` over gRPC, ssh or TCP. */
export async function probe<Answer>(target: string, ask: () => Promise<Answer>): Promise<Probed<Answer>> {
  try {
    return { type: 'answers', answer: await ask() }
  } catch (error) {
    rethrowInvariant(error)
    // The error of a script can quote a network failure on its host, so only the errors of gRPC calls are interpreted.
    const isOfCall = error instanceof BrokerError && error.code !== 'INCOMPLETE'
    const reason = about(target, isOfCall ? describeError(error, ASK_MS_MAX) : messageOf(error))
    if (error instanceof SilenceError || (isOfCall && isSilence(error))) return { type: 'silent', reason }
    return { type: 'refuses', cause: (isOfCall ? denialOf(error) : undefined) ?? 'error', reason }
  }
}

/** A member that is slow, or whose client port is blocked, still votes. It is silent only if `ports.tryPort` finds both ports silent. */
export async function probeMember(
  { client, peer }: { readonly client: string; readonly peer: string },
  ports: MemberPorts,
): Promise<Probed<MemberStatus>> {
  const status = await probe(client, () => ports.describeMember(client))
  if (status.type !== 'silent') return status
  const attempt = async (address: string): Promise<Probed<never>> => {
    const port = await probe(address, () => ports.tryPort(address))
    const reason = `${address} accepts connections, but the member reports no status (${status.reason})`
    return port.type === 'answers' ? { type: 'refuses', cause: 'open-port', reason } : port
  }
  return refusalsAmong(await Promise.all([peer, client].map(attempt)))[0] ?? status
}

/** The client address of the leader that a member hears, or its own. A member forgets a leader that is silent for an election timeout. */
export function heardLeaderOf({ role, leaderId, members }: MemberStatus): string | undefined {
  return role === 'refused' ? undefined : members.find(({ id }) => id === leaderId)?.clientEndpoint
}

/** Opens and closes a TCP connection, which needs neither a certificate nor credentials. */
export function tryPort(address: string): Promise<void> {
  return tryConnection(address, (socket) => socket.destroy())
}

/** As `tryPort`, but the other end must answer or close too. For a frozen process, the kernel only accepts the connection. */
export function tryProcess(address: string): Promise<void> {
  return tryConnection(address, (socket) => socket.end().once('data', () => socket.destroy()))
}

function tryConnection(address: string, close: (socket: Socket) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    const endpoint = splitEndpoint(address)
    if (endpoint === undefined) throw new Error('the address is not HOST:PORT')
    const socket = connect({ ...endpoint, timeout: CONNECT_MS_MAX }, () => close(socket))
    socket.on('close', () => resolve())
    socket.on('timeout', () => socket.destroy(new SilenceError('the connection timed out')))
    socket.on('error', (error) => {
      // A name with several addresses has an error for each, also for those of a family that this host lacks.
      const errors: NodeJS.ErrnoException[] = error instanceof AggregateError ? error.errors : [error]
      const silence = errors.find(({ code }) => SILENT_CODES.has(code))
      reject(silence === undefined ? errors[0] : new SilenceError(silence.message))
    })
  })
}

export function refusalsAmong(results: Iterable<Probed<unknown>>): Refusal[] {
  return [...results].filter((one) => one.type === 'refuses')
}

/** The refusals that `gather` has met, at members and at entry points. `group` is empty if no answer lists the address. */
export function refusalsIn(
  groups: readonly GroupFacts[],
): (Refusal & { readonly group: string; readonly endpoint: string })[] {
  const refusalOf =
    (group: string) =>
    ({
      endpoint,
      error,
      denied,
      hasRefused,
    }: Omit<MemberFacts, 'id' | 'status'>): ReturnType<typeof refusalsIn> =>
      denied === undefined && hasRefused !== true
        ? []
        : [{ type: 'refuses', cause: denied ?? 'error', reason: about(endpoint, error), group, endpoint }]
  return groups.flatMap(({ group, members, failedEndpoints = [] }) => [
    ...members.flatMap(refusalOf(group)),
    ...failedEndpoints.flatMap(refusalOf('')),
  ])
}

/** Throws ILLEGAL_OPERATION if there is a refusal. `risk` is a clause, such as "the majority may not be lost". */
export function stopAtRefusals(refusals: readonly Refusal[], risk: string, remedy: string): void {
  if (refusals.length === 0) return
  const reasons = [...new Set(refusals.map(({ reason }) => reason))].flatMap((one) => one.split(/\r?\n/))
  const lines = printableLines(reasons).map((line) => `  ${line}`)
  throw new BrokerError(
    'ILLEGAL_OPERATION',
    [`${risk}, because these are not silent, but refuse this command:`, ...lines, remedy].join('\n'),
  )
}

function about(target: string, text: string): string {
  return text.startsWith(`${target}: `) ? text : `${target}: ${text}`
}
