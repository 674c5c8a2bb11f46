/** The grants that this leader has proposed and not yet applied. A take is planned on top of them instead of waiting for them. */
import type { AmqpView } from '../machine/amqp/amqp-state.ts'
import type { Batch, Grant, Operation } from '../machine/amqp/operations.ts'

interface Proposal {
  readonly batch: Batch<unknown>
  readonly grants: readonly Grant[]
  readonly ended: Promise<unknown>
}

export class ProposedGrants {
  /** In the order of the log. */
  readonly #proposals = new Set<Proposal>()

  /** Keeps the grants of a batch until `applied` resolves or rejects. */
  add(batch: Batch<Operation>, applied: Promise<unknown>): void {
    const grants = batch.operations.filter((operation) => operation.type === 'grant')
    if (grants.length === 0) return
    const end = (): boolean => this.#proposals.delete(proposal)
    const proposal: Proposal = { batch, grants, ended: applied.then(end, end) }
    this.#proposals.add(proposal)
  }

  /** The unapplied grants to the links of a consumer group, in the order of the log. */
  ofGroup(amqp: AmqpView, groupId: number): Grant[] {
    const found: Grant[] = []
    for (const { batch, grants } of this.#proposals) {
      // The promise of a proposal resolves some time after `apply`.
      if (isApplied(amqp, batch)) continue
      for (const grant of grants)
        if (amqp.links.get(grant.link)?.fields.groupId === groupId) found.push(grant)
    }
    return found
  }

  /** Resolves when the grants that were proposed so far have been applied or have failed. */
  async ended(): Promise<void> {
    await Promise.all(Array.from(this.#proposals, ({ ended }) => ended))
  }
}

/** Whether the batch has been applied, so that `apply` would ignore the operations of a repeat. */
export function isApplied({ holders }: AmqpView, { member, incarnation, sequence }: Batch<unknown>): boolean {
  for (const { fields } of holders.values())
    if (fields.member === member && fields.incarnation === incarnation) return sequence <= fields.sequence
  return false
}
