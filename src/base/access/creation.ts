/** How the catalog describes its limits to access control, which divides them among users. Types only. */
import type { Demand } from './fair-share.ts'

interface CatalogName {
  readonly type: 'Topic' | 'Group' | 'Ledger'
  readonly name: string
}

/** A request for a new topic, consumer group or ledger, for more queues in a topic, or for more positions of a group. */
export interface Creation extends CatalogName {
  /** The queues that a topic is to have. 0 or absent: the default, or as many as it has. */
  readonly queueCount?: number
  /** The queues that a consumer group begins to read. */
  readonly positionCount?: number
  /** With `positionCount`: the group also gets a subscription. */
  readonly subscribes?: boolean
  /** The creations of this size that are decided together, including this one. The default is 1. */
  readonly count?: number
}

export interface CatalogItem extends CatalogName {
  /** The item's part of `CatalogLimit.total`. */
  readonly amount: number
  /** For the consumer group of a JMS subscription, the subscription's user. */
  readonly subscriber?: string | undefined
}

export interface CatalogLimit extends Required<Demand> {
  /** Identifies the limit, and follows its capacity in a refusal. */
  readonly noun: string
  readonly items: () => readonly CatalogItem[]
}

/** The limits that a creation would use more of; none if it adds nothing. */
export type Catalog = (creation: Creation) => readonly CatalogLimit[]
