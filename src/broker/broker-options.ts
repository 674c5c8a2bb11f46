/** What the owner of a broker gives it, and what the broker asks and tells its owner. */
import type { NodeId } from '../base/brand.ts'
import type { Clock, FolderDisk, Kv, Logger } from '../base/ports.ts'
import type { MetaStore } from '../dledger/log/files/meta-store.ts'
import type { LogStore } from '../dledger/log/log-store.ts'
import type { LoggedMembers } from '../dledger/membership/known-members.ts'
import type { RaftLink } from '../dledger/replication/peer-sender.ts'
import type { RaftCore, RoleChange } from '../dledger/server.ts'
import type { DLedgerOptions } from '../dledger/server-options.ts'
import type { SnapshotOptions } from '../dledger/snapshot/snapshot-transfer.ts'
import type { FirstUser } from './access/user-maintenance.ts'
import type { PeerLevels } from './activation.ts'
import type { CreationRefusal, May } from './amqp/destinations.ts'
import type { PeerClocks } from './clock/clock-monitor.ts'
import type { ConsumerGroupPeers } from './consume/offsets/cluster-start.ts'
import type { ExitedHoldersOptions } from './lease/exited-holders.ts'
import type { HomeMemory } from './lease/home-leader.ts'
import type { BrokerMachine } from './machine/index.ts'
import type { LedgersView } from './machine/ledger/view.ts'
import type { LiteTaken } from './machine/view.ts'
import type { PeerSpaces } from './retention/space/group-disk-space.ts'
import type { IsBarred } from './machine/retention/keeping.ts'
import type { GroupConfig } from './settings/group-settings.ts'
import type { SubscriptionSources } from './subscription/subscription-sync.ts'
import type { CheckRelay } from './transaction/transaction-checker.ts'
import type { MemoryAdmission } from './write/admission.ts'

export interface BrokerOptions {
  readonly id: NodeId
  /** Distinguishes a restored or recovered group from the one that its group directory records. */
  readonly clusterId?: string | undefined
  readonly raft: RaftCore
  readonly log: LogStore
  readonly meta: MetaStore
  readonly kv: Kv
  readonly machine: BrokerMachine
  readonly ledgers: LedgersView
  readonly host: BrokerHost
  readonly link: RaftLink
  readonly disk: FolderDisk
  readonly clock: Clock
  readonly logger: Logger
  readonly tickMs: number
  /** What is in effect until the log sets a key. */
  readonly configured: GroupConfig
  /** Shortens the time after which an abandoned consumer group is reclaimed. */
  readonly groupIdleMs?: number | undefined
  /** The last index of the backup from which the group was restored. */
  readonly foundedAt?: number | undefined
  readonly diskReserveBytes: number
  /** The number of members on the file system. Default: 1. */
  readonly diskSharedBy?: number | undefined
  readonly isStandby?: (peer: NodeId) => boolean
  readonly linkVerdicts?: NonNullable<DLedgerOptions<unknown>['linkVerdicts']>
  readonly peerClocks: PeerClocks
  readonly peerLevels: PeerLevels
  readonly peerSpaces: PeerSpaces
  readonly snapshots: SnapshotOptions
  /** Delivers transaction checks to producers. */
  readonly relay: CheckRelay
  /** Reads the super user that the leader stores if the log has never had a user. */
  readonly firstUser?: () => FirstUser | undefined
  /** How many topics, and how many subscriptions, have their own traffic counters. */
  readonly labelSetsMax?: number | undefined
  /** Absent without memory limits. */
  readonly memory?: (MemoryAdmission & HomeMemory) | undefined
  readonly schedule?: (run: () => void) => void
  /** The total time for which the event loop has been active. Without it, the member never counts as busy. */
  readonly activeMs?: () => number
  /** Overrides `TURN_UNITS`. */
  readonly turnUnits?: number | undefined
}

/** What the broker asks of the parts that are built on it. The broker asks nothing before it starts. */
export interface BrokerHost {
  /** The access decision for AMQP. It is asked only about clients that have a user. */
  readonly mayUseTopic: May
  /** Absent if users have no shares. */
  readonly creationRefusal?: CreationRefusal
  readonly isBarred: IsBarred
  /** Whether the message index lacks older messages. Absent if the host has no index. */
  readonly isIndexRebuilding?: () => boolean
  readonly exitedMembers: ExitedHoldersOptions['exitedMembers']
  /** The other broker groups; `undefined` if the host has no links to any. */
  readonly groupPeers: () => ConsumerGroupPeers | undefined
  /** Absent if the host has no links to other broker groups. */
  readonly subscriptionsAt?: SubscriptionSources | undefined
}

/** Callbacks to the owner of a broker. */
export interface BrokerEvents {
  roleChanged(change: RoleChange): void
  leadingChanged(leading: boolean): void
  /** Topics or groups changed. */
  catalogChanged(): void
  /** As in `DLedgerEvents`. */
  membersChanged?(members: LoggedMembers): void
  /** Entries of the log were applied. */
  applied(): void
  /** On the leader: these clients have lost lite topics and must be notified. */
  liteTaken?(taken: readonly LiteTaken[]): void
  /** A snapshot was received: the member must be closed and reopened. */
  snapshotReceived(): void
  /** A fatal error: the process must exit. */
  failed(error: unknown): void
}
