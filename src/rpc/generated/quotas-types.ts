/**
 * @generated from proto/dledger/v1/quotas.proto by scripts/proto-types.mjs. Do not edit; run `npm run generate`.
 */

import type {
  Coverage,
} from './admin-types.ts'

/** The use of quotas, on the client port of every member. Settings sets and unsets them. Errors as in Admin. */
export type QuotasCalls = {
  /** Every quota with its current use. It needs no leader. */
  readonly List: { readonly request: ListQuotasRequest; readonly response: QuotaList }
}

export interface ListQuotasRequest {
  /** In a cluster, the broker groups to ask. Empty: all. */
  readonly brokerGroups: readonly string[]
}

export interface QuotaList {
  /** Ordered by scope, name and key. In a cluster, a quota has one item for each broker group. */
  readonly quotas: readonly QuotaUse[]
  /** Sentences about members that did not answer, whose use and refusals are missing. */
  readonly warnings: readonly string[]
  /** Set in a cluster. */
  readonly coverage?: Coverage
}

export interface QuotaUse {
  /** "user", "namespace" or "topic". */
  readonly scope: string
  readonly name: string
  /** The key of the setting, such as "quota.messagesPerSecond". */
  readonly key: string
  readonly limit: number
  /** In the unit of the limit. A rate is that of about the last second. */
  readonly used: number
  /** The requests that the members have refused since they started. */
  readonly refusals: number
  /** A request was refused in the last minute. */
  readonly refusing: boolean
  /** Set in a cluster. */
  readonly brokerGroup?: string
}
