/** What the administration of MQTT and of AMQP share on the leader of the home group. */
import { BrokerError } from '../base/errors.ts'
import { HOME_CALLS_MAX } from '../base/limits.ts'
import { readBarrier, type ReplicatedLog } from '../broker/api/lifecycle.ts'
import type { Draft } from '../rpc/draft.ts'

export type ServiceCalls = Readonly<Record<string, { readonly request: object; readonly response: object }>>

export type Operations<Calls extends ServiceCalls> = {
  readonly [Name in keyof Calls]: (request: Calls[Name]['request']) => Promise<Draft<Calls[Name]['response']>>
}

/** Runs the operations of one service, each after a read barrier. */
export class HomeAdmin<Calls extends ServiceCalls> {
  readonly #protocol: string
  readonly #log: ReplicatedLog
  readonly #operations: Operations<Calls>
  #running = 0

  constructor(protocol: string, log: ReplicatedLog, operations: Operations<Calls>) {
    this.#protocol = protocol
    this.#log = log
    this.#operations = operations
  }

  /** Each running scan takes a slice of every turn of the event loop, so their number is limited. */
  async run<Name extends keyof Calls>(
    name: Name,
    request: Calls[Name]['request'],
  ): Promise<Draft<Calls[Name]['response']>> {
    await readBarrier(this.#log)
    if (this.#running >= HOME_CALLS_MAX)
      throw new BrokerError(
        'BUSY',
        `at most ${HOME_CALLS_MAX} administrative ${this.#protocol} calls run at once`,
      )
    this.#running++
    try {
      return await this.#operations[name](request)
    } finally {
      this.#running--
    }
  }
}

/** Counts the connections by member. A restarted member has two holders until the older one is deleted, so their counts are added. */
export function describeMembers<Holder extends { readonly fields: { readonly member: string } }>(
  holders: Iterable<Holder>,
  connectionsOf: (holder: Holder) => number,
): { member: string; connections: number }[] {
  const counts = new Map<string, number>()
  for (const holder of holders)
    counts.set(holder.fields.member, (counts.get(holder.fields.member) ?? 0) + connectionsOf(holder))
  return Array.from(counts, ([member, connections]) => ({ member, connections }))
    .filter(({ connections }) => connections > 0)
    .sort((one, other) => (one.member < other.member ? -1 : 1))
}

/** Checks the member by which a list is filtered. It may be empty. */
export function checkMember(member: string, ownGroup: string): void {
  if (member !== '' && !/^.+\/\d+$/.test(member))
    throw new BrokerError('BAD_REQUEST', `the member must be GROUP/ID, such as ${ownGroup}/1`)
}
