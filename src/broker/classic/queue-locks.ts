/** Queue locks of orderly consumers. The log records the holder and a lease for each lock. */
import { ownedClientId } from '../../base/access/client-id.ts'
import { BrokerError } from '../../base/errors.ts'
import { checkClientId } from '../../base/text/request-rules.ts'
import type { QueueName } from '../consume/offsets/offset-operations.ts'
import type { LeaseTerms } from '../lease/leases.ts'
import { CLASSIC_LOCKS_MAX } from '../machine/classic/classic-group.ts'
import type { QueueNumber } from '../machine/commands.ts'
import type { GroupView } from '../machine/view.ts'
import { readBarrier } from '../replicated-log.ts'
import { type ClassicContext, proposeClassic } from './classic-context.ts'
import type { LockRequest } from './classic-operations.ts'

/** RocketMQ: REBALANCE_LOCK_MAX_LIVE_TIME. A client trusts its lock for half as long. */
const LOCK_LEASE: LeaseTerms = { ttlMs: 60_000, slackMs: 2_000 }

export class QueueLocks {
  readonly #context: ClassicContext
  /**
   * The last step of each group, by its name. Steps run one at a time, so each decides on what the one before has written.
   * They run in the order of their arrival: a renewal that took effect after its client's unlock would block the queue.
   */
  readonly #steps = new Map<string, Promise<unknown>>()

  constructor(context: ClassicContext) {
    this.#context = context
  }

  async lock(request: LockRequest): Promise<readonly QueueName[]> {
    const { leases } = this.#context
    const clientId = this.#holderOf(request)
    requireValid(request)
    return this.#inTurn(request.group, this.#admit(request.group), async (group) => {
      const holderOf = (queue: QueueNumber): string | undefined => group.classic?.locks.get(queue)
      const granted = [...this.#known(request)].filter(
        ([queue]) => this.#isHolder(request, holderOf(queue) ?? clientId) || this.#isExpired(group, queue),
      )
      const queues = granted.map(([queue]) => queue)
      await this.#set(
        group,
        clientId,
        queues.filter((queue) => holderOf(queue) !== clientId),
      )
      const renewed = queues.map((queue) => leaseOf(group, queue))
      await leases.renew(renewed, LOCK_LEASE)
      return granted.map(([, name]) => name)
    })
  }

  async unlock(request: LockRequest): Promise<void> {
    requireValid(request)
    await this.#inTurn(request.group, readBarrier(this.#context.log), async () => {
      const group = this.#context.view.group(request.group)
      if (group === undefined) return
      const isOwn = (queue: QueueNumber): boolean => this.#isHolder(request, group.classic?.locks.get(queue))
      await this.#set(group, '', [...this.#known(request).keys()].filter(isOwn))
    })
  }

  /** Removes the group's expired locks from the log. */
  async expire(group: GroupView): Promise<void> {
    const expired = (): QueueNumber[] =>
      [...(group.classic?.locks.keys() ?? [])].filter((queue) => this.#isExpired(group, queue))
    if (expired().length > 0) await this.#inTurn(group.name, undefined, () => this.#set(group, '', expired()))
  }

  async #admit(name: string): Promise<GroupView> {
    const { log, names, protocols } = this.#context
    // A deposed leader must not renew a lock that its successor may grant to another client.
    await readBarrier(log)
    const group = await names.contact(name, null)
    await protocols.admitClassic(group)
    return group
  }

  #isExpired(group: GroupView, queue: QueueNumber): boolean {
    return this.#context.leases.remainingMs(leaseOf(group, queue), LOCK_LEASE) < 0
  }

  /** The holder's id includes its user. */
  #holderOf({ user, clientId }: LockRequest): string {
    return ownedClientId(user, clientId)
  }

  /** A lock that was taken without a user passes to the first user who renews it. An owned id contains a slash. */
  #isHolder(request: LockRequest, holder: string | undefined): boolean {
    return holder === this.#holderOf(request) || (holder === request.clientId && !holder.includes('/'))
  }

  /** The requested queues that exist. */
  #known({ queues }: LockRequest): Map<QueueNumber, QueueName> {
    const known = new Map<QueueNumber, QueueName>()
    for (const name of queues) {
      const queue = this.#context.view.topic(name.topic)?.queues[name.queueId]
      if (queue !== undefined) known.set(queue, name)
    }
    return known
  }

  async #set({ id: groupId }: GroupView, clientId: string, queues: readonly QueueNumber[]): Promise<void> {
    if (queues.length > 0)
      await proposeClassic(this.#context, { type: 'setLocks', groupId, clientId, queues })
  }

  /** Runs `step` with the result of `prepared`, which proceeds while the earlier steps run. */
  async #inTurn<Input, Result>(
    name: string,
    prepared: Input | Promise<Input>,
    step: (input: Input) => Promise<Result>,
  ): Promise<Result> {
    const turn = Promise.allSettled([this.#steps.get(name), prepared]).then(async () => step(await prepared))
    this.#steps.set(name, turn)
    try {
      return await turn
    } finally {
      if (this.#steps.get(name) === turn) this.#steps.delete(name)
    }
  }
}

function leaseOf({ id }: GroupView, queue: QueueNumber): string {
  return `lock/${id}/${queue}`
}

function requireValid({ clientId, queues }: LockRequest): void {
  checkClientId(clientId)
  if (queues.length <= CLASSIC_LOCKS_MAX) return
  throw new BrokerError('LIMIT_REACHED', `a request can name at most ${CLASSIC_LOCKS_MAX} queues`)
}
