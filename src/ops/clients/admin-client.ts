/** What topic and group commands share: a client for dledger.v1.Admin and better words for unknown names. */
import { BrokerError } from '../../base/errors.ts'
import { shellWord } from '../../base/text/shell-word.ts'
import type { FailoverClient } from '../../client/failover-client.ts'
import { openFailoverClient } from './connections.ts'
import type { AdminCalls } from '../../rpc/generated/admin-types.ts'
import type { Draft } from '../../rpc/draft.ts'
import { type CommonOptions, endpointsOf } from '../../cli/options/cli-options.ts'
import { nearest } from '../../base/text/suggest.ts'
import { cliCommand } from '../program-path.ts'
import { reportCoverage, scopeOf } from '../../cli/clients/cluster-scope.ts'

/** For each member that is tried. Longer than an election. */
const CALL_MS = 5_000

/** Calls of dledger.v1.Admin with their time limits. */
export class AdminClient {
  readonly #client: FailoverClient<AdminCalls>

  readonly #scope: object

  /** `scope` is added to every request. */
  constructor(addresses: readonly string[], scope: object = {}) {
    this.#scope = scope
    this.#client = openFailoverClient<AdminCalls>(addresses, 'dledger.v1.Admin')
  }

  call<Name extends keyof AdminCalls>(
    name: Name,
    request: Draft<AdminCalls[Name]['request']>,
  ): Promise<AdminCalls[Name]['response']> {
    return this.#client
      .call(name, { ...this.#scope, ...request }, { timeoutMs: CALL_MS })
      .then(reportCoverage)
  }

  async topicNames(): Promise<string[]> {
    return (await this.call('ListTopics', {})).topics.map((topic) => topic.name)
  }

  async groupNames(): Promise<string[]> {
    return (await this.call('ListGroups', {})).groups.map((group) => group.name)
  }

  close(): void {
    this.#client.close()
  }

  [Symbol.dispose](): void {
    this.close()
  }
}

/** Runs a command with a client, which is closed after it. */
export async function withAdmin<T>(
  options: CommonOptions,
  use: (client: AdminClient) => Promise<T>,
): Promise<T> {
  using client = new AdminClient(endpointsOf(options).addresses, scopeOf(options))
  return await use(client)
}

/** Runs `use`; if it fails because a topic does not exist, the error says which one may be meant and how to make it. */
export async function withTopicHint<T>(
  client: AdminClient,
  topic: string,
  use: () => Promise<T>,
): Promise<T> {
  try {
    return await use()
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    if (error.code !== 'TOPIC_NOT_FOUND') throw error
    const make = `to create it: ${cliCommand()} topic create ${shellWord(topic)}`
    throw unknownName('topic', topic, await namesOrNone(client.topicNames()), make, error)
  }
}

/** Like `withTopicHint`, for a consumer group. */
export async function withGroupHint<T>(
  client: AdminClient,
  group: string,
  use: () => Promise<T>,
): Promise<T> {
  try {
    return await use()
  } catch (error) {
    if (!(error instanceof BrokerError) || error.code !== 'GROUP_NOT_FOUND') throw error
    const make = `to create it: ${cliCommand()} group create ${shellWord(group)}`
    throw unknownName('consumer group', group, await namesOrNone(client.groupNames()), make, error)
  }
}

/** Rewords `cause`, with the nearest known name and the advice `make`. */
export function unknownName(
  what: string,
  name: string,
  known: readonly string[],
  make: string,
  cause: BrokerError,
): BrokerError {
  const meant = nearest(name, known)
  const hint = meant === undefined ? '' : `did you mean "${meant}"? `
  const { code, outcome } = cause
  return new BrokerError(code, `${what} "${name}" does not exist; ${hint}${make}`, { outcome, cause })
}

/** Names are for a hint only: without them the hint is shorter. */
export async function namesOrNone(names: Promise<string[]>): Promise<string[]> {
  try {
    return await names
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return []
  }
}
