/** The filters of the receives that have reached a leader. The log records which messages a claim passes, but not why. */
import type { MessageFilter } from '../../../../src/broker/filter/message-filter.ts'

export class ReceiveFilters {
  /** By group id and request key. */
  readonly #filters = new Map<number, Map<string, MessageFilter>>()

  add(groupId: number, request: { readonly requestKey: Uint8Array; readonly filter: MessageFilter }): void {
    const filters = this.#filters.get(groupId) ?? new Map<string, MessageFilter>()
    this.#filters.set(groupId, filters.set(request.requestKey.join(), request.filter))
  }

  /** The further claims of a receive have derived keys, so any filter of the group can be theirs. */
  rejects(claim: { readonly groupId: number; readonly request: Uint8Array }, stored: Uint8Array): boolean {
    const filters = this.#filters.get(claim.groupId)
    const own = filters?.get(claim.request.join())
    return (own === undefined ? [...(filters?.values() ?? [])] : [own]).some(
      (filter) => !filter.matches(stored),
    )
  }
}
