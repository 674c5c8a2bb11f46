/**
 * @generated from proto/dledger/v1/admin.proto by scripts/proto-types.mjs. Do not edit; run `npm run generate`.
 */

/**
 * Administration of a broker group, on the client port of every member. A call that changes something is
 * forwarded to the leader. Errors are gRPC statuses; the metadata key "dledger-code" names the error and
 * "dledger-outcome" is "none" or "unknown".
 *
 * On a member of a joined cluster, every call but DescribeMember acts on all broker groups, or on `broker_groups`. A change
 * that reaches only some of them fails with INCOMPLETE, and repeating it finishes it. A read returns what the reachable
 * groups know, and names the others in `coverage`. Member ids in a response are those of the group that was called.
 */
export type AdminCalls = {
  /** This member's own state, answered without asking anyone. */
  readonly DescribeMember: { readonly request: DescribeMemberRequest; readonly response: MemberStatus }
  /** The configuration that this member uses, without secrets. Only super users may call it. */
  readonly DescribeConfig: { readonly request: DescribeConfigRequest; readonly response: ConfigDescription }
  /** This member's `/metrics` page, also if it has no metrics listener. Only super users may call it. */
  readonly GetMetrics: { readonly request: GetMetricsRequest; readonly response: MetricsText }
  /** Tests whether large frames pass between the caller and this member, or between this member and one of its peers. */
  readonly ProbeLink: { readonly request: ProbeLinkRequest; readonly response: ProbeLinkResponse }
  readonly CreateTopic: { readonly request: CreateTopicRequest; readonly response: CreateTopicResponse }
  readonly UpdateTopic: { readonly request: UpdateTopicRequest; readonly response: CreateTopicResponse }
  readonly DeleteTopic: { readonly request: DeleteTopicRequest; readonly response: DeleteTopicResponse }
  readonly ListTopics: { readonly request: ListTopicsRequest; readonly response: ListTopicsResponse }
  readonly DescribeTopic: { readonly request: DescribeTopicRequest; readonly response: TopicDescription }
  /** Sends what comes into a topic to another one as well, each message once, until it is stopped. A repeat is well. */
  readonly StartForward: { readonly request: StartForwardRequest; readonly response: ForwardResponse }
  readonly StopForward: { readonly request: StopForwardRequest; readonly response: ForwardResponse }
  readonly ListForwards: { readonly request: ListForwardsRequest; readonly response: ListForwardsResponse }
  readonly CreateGroup: { readonly request: CreateGroupRequest; readonly response: CreateGroupResponse }
  readonly UpdateGroup: { readonly request: UpdateGroupRequest; readonly response: CreateGroupResponse }
  readonly DeleteGroup: { readonly request: DeleteGroupRequest; readonly response: DeleteGroupResponse }
  readonly ListGroups: { readonly request: ListGroupsRequest; readonly response: ListGroupsResponse }
  readonly DescribeGroup: { readonly request: DescribeGroupRequest; readonly response: GroupDescription }
  /** The leader's facts about a group's backlog, from which `group why` derives its cause. */
  readonly InspectGroup: { readonly request: InspectGroupRequest; readonly response: GroupInspection }
  /**
   * Declares that a group reads a topic, and creates a missing group. A repeat changes nothing, and another start for an
   * existing subscription fails with ILLEGAL_OPERATION. It succeeds if one broker group of the topic is available, because the
   * others copy the subscription.
   */
  readonly CreateSubscription: { readonly request: CreateSubscriptionRequest; readonly response: CreateSubscriptionResponse }
  readonly ListSubscriptions: { readonly request: ListSubscriptionsRequest; readonly response: ListSubscriptionsResponse }
  /** Also reports what a deletion would release. This and the next fail with GROUP_NOT_FOUND without such a subscription. */
  readonly DescribeSubscription: { readonly request: SubscriptionRequest; readonly response: SubscriptionDescription }
  /** Deletes the subscription with the group's positions in the topic. The group stays. */
  readonly DeleteSubscription: { readonly request: SubscriptionRequest; readonly response: DeleteSubscriptionResponse }
  /**
   * Sets whether the topic keeps its messages for the subscription, in all broker groups. It succeeds if one broker group with
   * the subscription is available, because the others adopt the newest setting.
   */
  readonly UpdateSubscription: { readonly request: UpdateSubscriptionRequest; readonly response: SubscriptionDescription }
  /** Sets where a group goes on in a topic. What it has in flight there ends. */
  readonly ResetOffsets: { readonly request: ResetOffsetsRequest; readonly response: ResetOffsetsResponse }
  /** What ResetOffsets would do now. Changes nothing. */
  readonly PreviewReset: { readonly request: ResetOffsetsRequest; readonly response: ResetPreview }
  /**
   * Ends the invisible time of one delivered message, and of the later ones of its message group, so that they are delivered again.
   * The delivery counts as an attempt, so a last attempt is refused. A repeat releases the delivery that then holds the message.
   */
  readonly ReleaseMessage: { readonly request: ReleaseMessageRequest; readonly response: ReleaseMessageResponse }
  /** Ends one delivered message for a group, or moves it to the group's dead letters. A repeat changes nothing. */
  readonly SkipMessage: { readonly request: SkipMessageRequest; readonly response: SkipMessageResponse }
  /** Ends a filter of a group before its lifetime is over. The group then skips the messages that only this filter matches. */
  readonly EndFilter: { readonly request: EndFilterRequest; readonly response: EndFilterResponse }
  /** Gives the oldest dead letters of a group back to it. */
  readonly RedriveDeadLetters: { readonly request: RedriveDeadLettersRequest; readonly response: RedriveDeadLettersResponse }
  /** Gives only the named dead letters back. A repeat moves none twice. */
  readonly RedriveSelectedDeadLetters: { readonly request: RedriveSelectedDeadLettersRequest; readonly response: RedriveDeadLettersResponse }
}

export interface ProbeLinkRequest {
  /** Ignored. It makes the request large. */
  readonly padding: Uint8Array
  /** Asks for 32 KiB of padding in the response. */
  readonly padsResponse: boolean
  /** If not 0, this member first probes its link to that member of its group, which can take 30 s. */
  readonly peerId: number
}

export interface ProbeLinkResponse {
  readonly padding: Uint8Array
  /**
   * With `peer_id`, what became of a large frame to the peer, and of one from it: `passed`, `lost` (while small frames
   * passed) or `silent` (no small frame passed).
   */
  readonly outbound: string
  readonly inbound: string
}

export type GetMetricsRequest = Readonly<Record<string, never>>

export interface MetricsText {
  /** In the text format of Prometheus. */
  readonly text: string
}

export type DescribeConfigRequest = Readonly<Record<string, never>>

export interface ConfigDescription {
  /** Every key, in the order of the configuration reference. */
  readonly entries: readonly ConfigEntry[]
}

export interface ConfigEntry {
  /** For example `retention.hours`. */
  readonly key: string
  /** A string as it is and any other value as JSON, in the unit of `type`. Empty if the key is unset or redacted. */
  readonly value: string
  readonly isDefault: boolean
  /** The key is set and names a file of secrets. */
  readonly isRedacted: boolean
  /** The default, or a description of it in Markdown if it is not a constant. Empty if there is none. */
  readonly defaultValue: string
  /** For example `size` or `duration (ms)`. */
  readonly type: string
  /** In English, with Markdown code spans. */
  readonly description: string
  /** SIGHUP applies a change. */
  readonly isReloadable: boolean
  /** The last reload read another value, which takes effect only after a restart. */
  readonly needsRestart: boolean
  /** The value was set through the log (dledger.v1.Settings), and overrides the file. */
  readonly isSetOnline: boolean
}

export type DescribeMemberRequest = Readonly<Record<string, never>>

export interface MemberAddress {
  readonly id: number
  readonly clientEndpoint: string
  readonly peerEndpoint: string
  /** voter, learner, or leaving: a voter until the change that is under way is over. */
  readonly role: string
  /** A learner that becomes a voter as soon as it has caught up. */
  readonly joining: boolean
  /** The voter that is removed when this learner becomes a voter; 0 for none. */
  readonly replaces: number
  readonly site?: string
  /** A learner that copies the log for another site. */
  readonly standby?: boolean
}

/** A site switch in a member's own log that the member does not know to have ended. */
export interface SiteSwitchState {
  /** none; joint: both sites vote; final: only the target votes. */
  readonly stage: string
  /** The entry that began the stage. */
  readonly index: number
  /** The voters before and after the switch. */
  readonly formerIds: readonly number[]
  readonly targetIds: readonly number[]
}

export interface StateDigest {
  readonly index: number
  readonly digest: string
}

export interface PeerStatus {
  readonly id: number
  readonly connected: boolean
  /** Known on the leader only. */
  readonly matchIndex?: number
  readonly silentMs?: number
  /** Why this member refuses the peer or is refused by it, in one sentence; empty when all is well. */
  readonly refusal: string
  /** Whether all of this member's own connections to the peer use TLS. */
  readonly usesTls?: boolean
  /** Why this member cannot dial the peer with TLS; absent if it can, or does not try. */
  readonly tlsError?: string
  /** On the leader, for a standby: the age of the oldest committed command that it lacks, or 0. Absent if unknown. */
  readonly behindMs?: number
  /** The code of `refusal`. Absent without a refusal. */
  readonly refusalCode?: SentenceCode
  /** The throughput from and to the peer. Present only while that direction carries heartbeats, but too little data. */
  readonly impairedInboundBytesPerSecond?: number
  readonly impairedOutboundBytesPerSecond?: number
  /** This member keeps the leadership away from the peer until their link has proved itself. */
  readonly onProbation?: boolean
}

/** What a sentence of a member means. docs/reference/findings.md lists the codes and their fields. */
export interface SentenceCode {
  /** Treat an unknown code as "other". */
  readonly code: string
  readonly memberId?: number
  /** A name is absent if the caller may not list it. */
  readonly topic?: string
  readonly consumerGroup?: string
  readonly job?: string
  readonly failures?: number
}

/** One code for each sentence in the MemberStatus field of the same name, in the same order. */
export interface StatusCodes {
  readonly problems: readonly SentenceCode[]
  readonly warnings: readonly SentenceCode[]
  readonly securityNotes: readonly SentenceCode[]
}

export interface MemberStatus {
  readonly clusterId: string
  readonly group: string
  readonly id: number
  /** follower, preCandidate, candidate, leader, or refused. */
  readonly role: string
  readonly term: number
  readonly leaderId: number
  readonly lastIndex: number
  /** The term of the entry at last_index. Absent before 2.0.0. */
  readonly lastTerm?: number
  readonly durableIndex: number
  readonly commitIndex: number
  readonly appliedIndex: number
  /** Digests at multiples of 1,024 entries, newest last, then the one at applied_index. */
  readonly digests: readonly StateDigest[]
  readonly members: readonly MemberAddress[]
  readonly peers: readonly PeerStatus[]
  /** The setting standby.recoveryPointMsMax. Absent unless the group has a standby. */
  readonly recoveryPointMsMax?: number
  /** Absent if no member has a site. */
  readonly siteSwitch?: SiteSwitchState
  readonly uptimeMs: number
  readonly diskFreeBytes: number
  readonly diskTotalBytes: number
  /** The end position of the log, which includes the bytes that retention has deleted. */
  readonly logBytes: number
  readonly version: string
  readonly processId: number
  /** Sentences about what is wrong with this member; empty when it is well. */
  readonly problems: readonly string[]
  /** Sentences about what needs attention but does not affect the verdict of `status`, such as a nearly exhausted limit. */
  readonly warnings: readonly string[]
  readonly codes?: StatusCodes
  readonly dedupeIds: number
  /** A message that is sent again within this time is surely known. */
  readonly dedupeWindowMs: number
  readonly dedupeConflicts: number
  readonly memoryBytes: number
  readonly dataFolder: string
  readonly logTimeMs: number
  /** The member's own clock, in milliseconds since 1970. */
  readonly wallTimeMs?: number
  /** The open file limit of the process. Absent if there is none. */
  readonly descriptorLimit?: number
  /** The memory limit that the member sizes itself for; 0 without one. */
  readonly memoryLimitBytes?: number
  /** The free space below which sends are refused. */
  readonly diskReserveBytes?: number
  /** Only from a leader that refuses every send for lack of disk space or memory: the reason. */
  readonly sendRefusal?: string
  /** On the leader: log time minus the majority's time, or minus its own clock while no majority agrees. */
  readonly logTimeSkewMs: number
  readonly logCondition: LogCondition | null
  /**
   * The level of formats that the group has agreed on, and the highest one that this member's program knows
   * (src/broker/machine/formats.md). 0 from a program of before there were levels.
   */
  readonly formatLevel: number
  /** The highest format level that this member's binary supports. */
  readonly formatLevelKnown: number
  readonly retention: RetentionStatus | null
  /** The name servers with which the latest registration failed. */
  readonly nameServerFailures: readonly NameServerFailure[]
  /** Sentences about the member's security, such as an open listener. They do not affect the verdict of `status`. */
  readonly securityNotes: readonly string[]
  /** The values of peerTls.mode, tls.mode and auth.mode that are in effect. */
  readonly peerTlsMode?: string
  readonly clientTlsMode?: string
  readonly authMode?: string
  /** Whether `/metrics` requires a user. */
  readonly metricsAuth?: boolean
  /** The size of the loaded list of revoked keys, and a hash that is equal for equal lists. */
  readonly revokedKeyCount?: number
  readonly revokedKeysDigest?: string
  /** The broker groups of the cluster, this one included. Empty unless the group has joined a cluster. */
  readonly brokerGroups: readonly RecordedGroup[]
  /** Only from the leader of a group that has joined. */
  readonly catalog: CatalogSummary | null
  /** Where classic clients reach this member, and how many connections they have. Absent if it does not serve them. */
  readonly remotingEndpoint?: string
  readonly remotingConnections?: number
  /** Whether this member has the floating address. Absent without remoting.failover.address. */
  readonly holdsFloatingAddress?: boolean
  /**
   * What routes give as broker id 0, from remoting.failover or remoting.stableAddress. Empty: the leader's own address.
   * Absent if the member does not serve classic clients.
   */
  readonly remotingStableAddress?: string
  /**
   * stored: the group has or had users. pending: it has none yet, and this member can store auth.firstUserFile.
   * Otherwise empty.
   */
  readonly firstUser: string
  /** The time of the group's last recorded backup. Absent if there is none. */
  readonly lastBackupMs?: number
  /** On a leader: how long its entries have waited without any commit. Absent below a second. */
  readonly commitStallMs?: number
  /** Absent until the member has followed the log for two minutes. */
  readonly diskForecast?: DiskForecast
  /** The copies in the data directory, oldest first (docs/operating/set-aside-data.md). They do not affect the verdict. */
  readonly setAside: readonly SetAsideData[]
  readonly directorySize?: DirectorySize
}

/** The parts of a data directory, without set-aside data. All but the log are measured periodically. */
export interface DirectorySize {
  readonly logBytes: number
  readonly tableBytes: number
  readonly indexBytes: number
  readonly checkpointBytes: number
  /** The indexes of the segments, the ballast, a snapshot that is being received, and small files. */
  readonly otherBytes: number
  /** retention.bytes, which limits their sum. Absent if it is not set. */
  readonly limitBytes?: number
}

export interface SetAsideData {
  /** On the member's host. */
  readonly path: string
  readonly bytes: number
  readonly createdAtMs: number
  /** What the data belonged to. Absent if its identity is unreadable. */
  readonly clusterId?: string
  readonly group?: string
}

export interface DiskForecast {
  /** The growth of the log over up to 15 minutes, before retention. */
  readonly writtenBytesPerSecond: number
  /** Until only the reserve is free. Absent if retention keeps the log below that at this rate. */
  readonly fullInMs?: number
}

export interface RecordedGroup {
  readonly name: string
  readonly clusterId: string
  /** active or draining. */
  readonly state: string
  readonly members: readonly RecordedMember[]
  /** Whether the reporting member reaches the leader of this group. */
  readonly available: boolean
}

/** What `status` compares between broker groups. A caller sees only the names that it may list. */
export interface CatalogSummary {
  readonly topics: readonly TopicPlacementSummary[]
  readonly consumerGroups: readonly ConsumerGroupSummary[]
  /** Of the users and their policies, without secrets. */
  readonly usersDigest: string
  /** Of the settings and quotas, except those of topics. Empty if none is set. */
  readonly settingsDigest: string
}

export interface TopicPlacementSummary {
  readonly name: string
  readonly messageType: number
  readonly placementEpoch: number
  /** The broker groups that take ordered messages, and those that will once a change is complete. */
  readonly placement: readonly string[]
  readonly nextPlacement: readonly string[]
  /** The topics to which this one is forwarded. Absent from a version that does not report them. */
  readonly forwards?: ForwardTargets
  /** Of the topic's quotas. Empty if none is set. */
  readonly settingsDigest: string
  /** Present if the topic's permission is `read`. */
  readonly isReadOnly?: boolean
}

export interface ForwardTargets {
  readonly topics: readonly string[]
}

export interface ConsumerGroupSummary {
  readonly name: string
  /** Of its settings. */
  readonly digest: string
}

export interface RecordedMember {
  readonly id: number
  readonly clientEndpoint: string
}

/** A name server with which a member cannot register. */
export interface NameServerFailure {
  /** host:port, as in the member's configuration. */
  readonly address: string
  /** Why the latest registration failed. */
  readonly error: string
  /** connection-refused, tls-failed or other. */
  readonly code?: string
}

export interface RetentionStatus {
  /** Of all consumer groups, deleted ones included. */
  readonly losses: RetentionLosses | null
  /** Up to five consumer groups with the most recent losses, the latest first. */
  readonly groups: readonly string[]
  /** Of MQTT subscriptions, and the log time of their latest loss; 0 without one. */
  readonly mqttLost: number
  readonly mqttLostAtMs: number
  /** Only from the leader: the owners whose sends the quota for kept data refuses. The largest 100, in descending order. */
  readonly quotaRefusals: readonly QuotaRefusal[]
  /** Only from the leader, and only while messages are overdue. */
  readonly overdue?: OverdueStatus
  /** The parked transactions that retention has rolled back while this member led, since its start. Absent without any. */
  readonly rolledBackTransactions?: number
}

/** Messages that are past their retention, and stay because a holder is still owed them. */
export interface OverdueStatus {
  /** A message that several holders are owed counts once. */
  readonly bytes: number
  readonly holderCount: number
  /** The largest five, in descending order. */
  readonly holders: readonly OverdueHolder[]
}

export interface OverdueHolder {
  /** subscription, deadLetters, forward, mqttSession, mqttShare, mqttRelay, temporaryQueue, or transactions for parked ones. */
  readonly kind: string
  /**
   * The consumer group, the target of a forward, the MQTT client id or share, or the address of a temporary queue. A name is
   * absent if there is none, or if the caller may not list it.
   */
  readonly name?: string
  readonly topic?: string
  /** The id in `dledger.v1.Amqp`, if the consumer group stands for a JMS subscription. */
  readonly jmsSubscriptionId?: number
  readonly messages: number
  /** An estimate. */
  readonly bytes: number
  /** The holder yields when space is short. Otherwise it is progressing, and the sends of its topic are refused then. */
  readonly isAbsent: boolean
  /** The time since it last finished a message, without outages. Absent if it never has. */
  readonly idleMs?: number
}

export interface QuotaRefusal {
  /** `topic`, `ledgers`, or `mqtt` for wills and retained messages. */
  readonly owner: string
  /** A name is absent if there is none, or if the caller may not list it. */
  readonly topic?: string
  readonly slowestGroup?: string
  /** For a topic, with its dead letters, retries, delayed messages and open transactions. */
  readonly keptBytes: number
  /** The part that is kept beyond what the quota has admitted; 0 if the owner has only used up its share. */
  readonly overrunBytes: number
  readonly quotaBytes: number
  /** Present if the overdue messages of progressing holders cause the refusal. Without an overrun, a disk is short of space. */
  readonly overdueBytes?: number
}

/** Messages that retention removed before they were consumed. */
export interface RetentionLosses {
  readonly undelivered: number
  /** In flight or waiting for a retry. */
  readonly unacknowledged: number
  /** Neither redriven nor read by any consumer group. */
  readonly deadLetters: number
  /** Log time of the latest loss; 0 without one. */
  readonly lastAtMs: number
}

/** How sound the log of a member is. Counts are since its start. */
export interface LogCondition {
  /** Acknowledged entries may be lost with a damaged tail: the member's vote counts only where all vote. */
  readonly inDoubt: boolean
  readonly damagedRecords: number
  readonly repairedRecords: number
  /** Damaged records that no other member could give so far. */
  readonly openRecords: number
  /** Whole readings of the log in the background, and how far the one under way is. */
  readonly scrubPasses: number
  /** Progress of the current scrub pass. */
  readonly scrubbedBytes: number
  /** The size of the log that a pass reads. */
  readonly retainedBytes: number
}

export interface CreateTopicRequest {
  readonly name: string
  /** As in apache.rocketmq.v2.MessageType; 0 is NORMAL, 127 takes NORMAL, FIFO, DELAY and TRANSACTION messages. */
  readonly messageType: number
  /** 0 is the default, 8. */
  readonly queueCount: number
  /** lite.topic.expiration: after what time idle lite topics end, whole minutes up to 30 days; 0: after the usual times. */
  readonly liteExpirationMs: number
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
  /** Between broker groups only: the placement to store if the topic has none. */
  readonly placement?: TopicPlacement
  /** As in UpdateTopicRequest. A destination is created in the home group only. */
  readonly destination?: number
}

export interface CreateTopicResponse {
  /** Members that serve the topic now, and those that could not be reached. */
  readonly serving: readonly number[]
  readonly unreachable: readonly number[]
  /** Only from a group that has joined a cluster. */
  readonly coverage?: Coverage
}

export interface UpdateTopicRequest {
  readonly name: string
  /** 0 leaves it as it is. Queues are only added. */
  readonly queueCount: number
  /** As in apache.rocketmq.v2.Permission: 1 none, 2 read, 3 write, 4 both; 0 leaves it as it is. */
  readonly permission: number
  /** How long messages stay; 0: as long as the log keeps them. Left out: as it is. */
  readonly retentionMs?: number
  /**
   * lite.topic.expiration: after what time idle lite topics end, whole minutes up to 30 days; 0: after the usual times.
   * Left out: as it is.
   */
  readonly liteExpirationMs?: number
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
  /**
   * This and the next three stay as they are if left out.
   * Only so many queues take new messages; 0: all. It cannot exceed the read count.
   */
  readonly writeQueueCount?: number
  /** Classic consumers see only so many queues; 0: all. Refused while a classic group has a backlog in the others. */
  readonly readQueueCount?: number
  /** RocketMQ's TopicConfig.order, which its tools set and show. */
  readonly order?: boolean
  /** As in CreateTopicRequest. Refused with the reason if the change is not safe. */
  readonly messageType?: number
  /**
   * What the topic is to JMS clients: 0 nothing, 1 a queue, 2 a topic,
   * 3 a queue until its first receiver decides.
   */
  readonly destination?: number
  /** Keeps each message until the topic's consumer groups have consumed it. */
  readonly keepUnconsumed?: boolean
  /** Delivers AMQP messages by priority. */
  readonly jmsPriority?: boolean
  /**
   * For copying a topic: the kind of `retention_ms`, as in TopicSummary. By default a time above `retention.hours` is guaranteed.
   * Ignored without `retention_ms`.
   */
  readonly retentionKind?: number
}

export interface DeleteTopicRequest {
  readonly name: string
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export type DeleteTopicResponse = Readonly<Record<string, never>>

/** Selects a part of a list by name. */
export interface NameSelector {
  /** Only names that contain this text, ignoring case. */
  readonly contains: string
  /**
   * A hash divides the names into `shard_count` disjoint shards, and only shard `shard` is returned; a count of 0 is one
   * shard. Unlike a cursor, a shard is the same in every broker group and reveals no name that the caller may not see.
   */
  readonly shard: number
  readonly shardCount: number
}

export interface ListTopicsRequest {
  readonly names?: NameSelector
  /** Also report `usage`. */
  readonly withUsage: boolean
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export interface TopicSummary {
  readonly name: string
  readonly messageType: number
  readonly queueCount: number
  readonly messageCount: number
  readonly createdMs: number
  /** As in apache.rocketmq.v2.Permission. */
  readonly permission: number
  /** 0: as long as the log keeps them. */
  readonly retentionMs: number
  /** lite.topic.expiration: after what time idle lite topics end, whole minutes up to 30 days; 0: after the usual times. */
  readonly liteExpirationMs: number
  /** In a cluster: the broker groups that hold the topic. `queue_count` is the largest count of one of them. */
  readonly heldBy?: BrokerGroupNames
  /** Needs `with_usage`. */
  readonly usage?: TopicUsage
  /** As in UpdateTopicRequest. */
  readonly writeQueueCount: number
  readonly readQueueCount: number
  readonly order: boolean
  readonly destination: number
  readonly keepUnconsumed: boolean
  readonly jmsPriority: boolean
  /**
   * 1: `retention_ms` outranks the size limit while it exceeds `retention.hours`. 2: it applies only while there is room.
   * 0: the topic has no retention of its own, or one from below format level 17, which acts as 1.
   */
  readonly retentionKind: number
  /** Its queues are logical queues of a static topic. */
  readonly isStatic?: boolean
  /**
   * Not part of `message_count`: the messages below the minimum of their queue that consumer groups have in flight or parked.
   * Absent without any.
   */
  readonly heldMessages?: number
  /** Needs `with_usage`. */
  readonly logRetention?: LogRetention
}

/** The retention of the log that holds a topic. With several broker groups, each limit is the lowest of theirs. */
export interface LogRetention {
  /** `retention.hours`. */
  readonly timeMs: number
  /** `retention.bytes`, which all topics of a broker group share. Absent without a limit. */
  readonly bytes?: number
  /** The broker groups have different limits. */
  readonly differs: boolean
}

export interface TopicUsage {
  /** The size in one member's log of the messages in its queues, its pending delayed messages and its open transactions. */
  readonly storedBytes: number
  /** Sent or forwarded to it, on average over the last minute. */
  readonly messagesPerSecond: number
  readonly bytesPerSecond: number
  /**
   * What the retention of the log must not delete, with the dead letters and retries of the groups that it waits for, and the
   * overdue messages of progressing holders.
   */
  readonly keptBytes: number
  /** An upper estimate of the copies that each member writes if those messages stay. */
  readonly rewrittenBytesPerDay: number
}

export interface ListTopicsResponse {
  readonly topics: readonly TopicSummary[]
  /** Only from a group that has joined a cluster. */
  readonly coverage?: Coverage
}

export interface DescribeTopicRequest {
  readonly name: string
  /** Also report `usage`. */
  readonly withUsage: boolean
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export interface QueueStatus {
  readonly queueId: number
  readonly minOffset: number
  readonly nextOffset: number
  /** Of a dead letter queue: the offsets that were redriven ahead of older ones. Absent without any. */
  readonly redriven?: Offsets
  /** The offsets above the minimum whose messages retention has deleted. Absent without any. */
  readonly gaps?: OffsetRanges
  /** As in TopicSummary. */
  readonly heldMessages?: number
  /** Only from a group that has joined a cluster. */
  readonly brokerGroup?: string
}

export interface Offsets {
  readonly offsets: readonly number[]
}

export interface OffsetRanges {
  readonly ranges: readonly OffsetRange[]
}

/** The end is exclusive. */
export interface OffsetRange {
  readonly start: number
  readonly end: number
}

/** A light topic inside a topic of type LITE. */
export interface LiteTopicStatus {
  readonly name: string
  readonly queueId: number
  readonly minOffset: number
  readonly nextOffset: number
  /** Clients that subscribe to it. */
  readonly subscribers: number
  readonly createdMs: number
  /** As in QueueStatus. */
  readonly gaps?: OffsetRanges
  /** As in TopicSummary. */
  readonly heldMessages?: number
  /** Only from a group that has joined a cluster. */
  readonly brokerGroup?: string
}

export interface TopicDescription {
  readonly summary: TopicSummary | null
  readonly queues: readonly QueueStatus[]
  readonly groups: readonly string[]
  /** Those with the most messages, at most 1,000, and how many there are. */
  readonly liteTopics: readonly LiteTopicStatus[]
  readonly liteTopicCount: number
  /** The kept messages that wait for a first reader. Absent without any. */
  readonly awaitingFirstReader?: number
  /** The kept messages that were released because they matched the filter of no subscription. Absent without any. */
  readonly unmatchedMessages?: number
  /** Only from a group that has joined a cluster. */
  readonly coverage?: Coverage
  /** In a cluster: the broker groups that take the ordered messages. */
  readonly placement?: TopicPlacement
}

export interface StartForwardRequest {
  readonly from: string
  readonly to: string
  /** earliest, with all that the topic holds, which is the default, or latest. */
  readonly start: string
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export interface StopForwardRequest {
  readonly from: string
  readonly to: string
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export type ForwardResponse = Readonly<Record<string, never>>

export interface ListForwardsRequest {
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export interface ForwardStatus {
  readonly from: string
  readonly to: string
  readonly startedMs: number
  readonly forwarded: number
  /** Messages that retention took away before they were sent. */
  readonly missed: number
  /** Messages that are still to be sent. */
  readonly waiting: number
  /** The topic that has to be opened before it goes on; empty when it goes on. */
  readonly closedTopic: string
}

export interface ListForwardsResponse {
  readonly forwards: readonly ForwardStatus[]
  /** Only from a group that has joined a cluster. */
  readonly coverage?: Coverage
}

export interface CreateSubscriptionRequest {
  readonly group: string
  readonly topic: string
  /** earliest, latest (now) or time. Empty or `default`: where the group's first receive would start. */
  readonly start: string
  /** For `time`. It must not be in the future. */
  readonly startTimeMs: number
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export interface CreateSubscriptionResponse {
  readonly subscription: SubscriptionSummary | null
  /** False if the subscription existed. */
  readonly created: boolean
  /** The call also created the consumer group, which is a FIFO group if the topic is a FIFO topic. */
  readonly createdGroup: boolean
  /** Whether the consumer group is a FIFO group. */
  readonly fifo: boolean
  /** Only from a group that has joined a cluster. Its warnings name the broker groups that have yet to copy the subscription. */
  readonly coverage?: Coverage
}

export interface SubscriptionSummary {
  readonly group: string
  readonly topic: string
  /** default, earliest, latest or time. The subscription is owed at least the messages from `start_time_ms` on. */
  readonly start: string
  readonly startTimeMs: number
  /** Of the last read: tag, sql, selector (JMS), or opaque for the beginning of a long expression. Both are empty without a filter. */
  readonly filterType: string
  readonly filter: string
  readonly createdMs: number
  /** 0 if it was never used. It is exact to a minute, and to an hour for polls that find nothing. */
  readonly usedMs: number
  /**
   * A classic or JMS consumer is connected, or the group has made a read in the last two minutes. DescribeSubscription also
   * counts a waiting receive.
   */
  readonly inUse: boolean
  /** The unconsumed messages, including those in flight and those that the filter will skip. */
  readonly backlog: number
  readonly inFlight: number
  /** The topic keeps the backlog for this subscription, even when space is short. */
  readonly kept: boolean
  /** The topic does not exist. The subscription resumes when a topic of that name is created. */
  readonly dormant: boolean
  /** With `kept`: the part of the backlog that is not kept, because it was released before the subscription started or was reset. */
  readonly releasedEarlier: number
  /** True if the subscription is set to keep nothing (UpdateSubscription); otherwise absent. */
  readonly keepsNothing?: boolean
}

export interface ListSubscriptionsRequest {
  /** Empty for every group, or every topic. */
  readonly group: string
  readonly topic: string
  /** 0 is the default, 100. At most 1,000 are returned. */
  readonly limit: number
  /** `next` of the previous page. */
  readonly cursor: string
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export interface ListSubscriptionsResponse {
  /** Ordered by group, and then by topic. */
  readonly subscriptions: readonly SubscriptionSummary[]
  /** Empty on the last page. */
  readonly next: string
  /** Only from a group that has joined a cluster. */
  readonly coverage?: Coverage
}

export interface SubscriptionRequest {
  readonly group: string
  readonly topic: string
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export interface SubscriptionDescription {
  readonly subscription: SubscriptionSummary | null
  /** What a deletion would do with the backlog, which is the sum of the three. Released messages are left to retention. */
  readonly released: number
  /** Another subscription or a forward is owed these messages. */
  readonly keptForOthers: number
  /** These messages would wait for a first reader, except any that another group has consumed. */
  readonly keptForNext: number
  /** The group's dead letters and retries that only this subscription keeps. They are not part of the backlog. */
  readonly releasedFailures: number
  /**
   * True if no other subscription or forward keeps the topic's messages, so that without this one the topic keeps them for a
   * first reader; otherwise absent.
   */
  readonly noOtherKeeper?: boolean
  /**
   * The part of the backlog that is already past its retention, and is soon deleted unless another reader is owed it. Absent
   * without any.
   */
  readonly overdue?: number
  /** Only from a group that has joined a cluster. */
  readonly coverage?: Coverage
}

export interface UpdateSubscriptionRequest {
  readonly group: string
  readonly topic: string
  /** Required. With false, the group still reads the topic, but retention deletes its backlog by age, as if it were consumed. */
  readonly keepUnconsumed?: boolean
}

export interface DeleteSubscriptionResponse {
  /** Sentences for the operator about broker groups that will delete the subscription when they return. */
  readonly warnings: readonly string[]
}

export interface CreateGroupRequest {
  readonly name: string
  /** default, earliest, latest or time. */
  readonly start: string
  readonly startTimeMs: number
  /** 0 is the default, 17. */
  readonly attemptsMax: number
  /** Messages of one message group are delivered one after the other. */
  readonly fifo: boolean
  /** How long a message stays away after a delivery that failed: a list, or the three numbers, or nothing. */
  readonly backoffDelaysMs: readonly number[]
  readonly backoffInitialMs: number
  readonly backoffMaxMs: number
  readonly backoffMultiplier: number
  /** One client at a time subscribes to a lite topic: a new one takes it over. */
  readonly liteExclusive: boolean
  /** priority.factor: how many of 100 receives take the highest priority first. Left out: 100. */
  readonly priorityFactor?: number
  /** lite.sub.client.quota: lite topics that one client may subscribe to, at most 10,000. 0 is the default, 2,000. */
  readonly liteSubscriptionQuota: number
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
  /** Receives and pulls of a paused group fail with FORBIDDEN. */
  readonly paused?: boolean
  /** Pulls of broadcasting classic consumers fail. */
  readonly denyBroadcast?: boolean
  /** The queues of %RETRY%group, 1 to 64. Left out: 1. */
  readonly retryQueueCount?: number
  /** Stored and reported for RocketMQ's tools, as its broker does. Left out: false, 15 and 1. */
  readonly consumeFromMinDisabled?: boolean
  readonly consumeTimeoutMinute?: number
  readonly whichBrokerWhenConsumeSlowly?: number
  /** The limits of deliveries per second and of messages in flight, in each broker group; 0: none. */
  readonly deliveryRateMax?: number
  readonly inFlightMax?: number
  /**
   * RocketMQ's `lite.sub.wildcard`, `lite.sub.reset.offset.exclusive`, `lite.sub.reset.offset.unsubscribe` and
   * `lite.sub.client.max.event.cnt`.
   */
  readonly liteWildcard?: boolean
  readonly liteResetOnTakeover?: boolean
  readonly liteResetOnUnsubscribe?: boolean
  readonly liteEventsMax?: number
  /** A group that is not FIFO ignores the order of message groups. Below format level 19 it always does, and this is refused. */
  readonly unordered?: boolean
  /**
   * RocketMQ's `lite.bind.topic`: binds the group to this existing topic of type LITE, which needs Sub on the topic.
   * Left out: the group is bound at its first use.
   */
  readonly liteBindTopic?: string
}

export type CreateGroupResponse = Readonly<Record<string, never>>

/** What is not given is as for a new group. */
export interface UpdateGroupRequest {
  readonly name: string
  readonly attemptsMax: number
  readonly fifo: boolean
  readonly backoffDelaysMs: readonly number[]
  readonly backoffInitialMs: number
  readonly backoffMaxMs: number
  readonly backoffMultiplier: number
  /** One client at a time subscribes to a lite topic: a new one takes it over. */
  readonly liteExclusive: boolean
  /** priority.factor: how many of 100 receives take the highest priority first. Left out: 100. */
  readonly priorityFactor?: number
  /** lite.sub.client.quota: lite topics that one client may subscribe to, at most 10,000. 0 is the default, 2,000. */
  readonly liteSubscriptionQuota: number
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
  /** As in CreateGroupRequest. Unlike the fields above, one that is left out keeps its value. */
  readonly paused?: boolean
  readonly denyBroadcast?: boolean
  readonly retryQueueCount?: number
  readonly consumeFromMinDisabled?: boolean
  readonly consumeTimeoutMinute?: number
  readonly whichBrokerWhenConsumeSlowly?: number
  readonly deliveryRateMax?: number
  readonly inFlightMax?: number
  readonly liteWildcard?: boolean
  readonly liteResetOnTakeover?: boolean
  readonly liteResetOnUnsubscribe?: boolean
  readonly liteEventsMax?: number
  readonly unordered?: boolean
  /** Refused if the group reads another topic. */
  readonly liteBindTopic?: string
}

export interface DeleteGroupRequest {
  readonly name: string
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export interface DeleteGroupResponse {
  /** Sentences for the operator when consumers of the group were still connected. The group is deleted in any case. */
  readonly warnings: readonly string[]
}

export interface ListGroupsRequest {
  readonly names?: NameSelector
  /** Also report `usage`. */
  readonly withUsage: boolean
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export interface GroupSummary {
  readonly name: string
  readonly start: string
  readonly attemptsMax: number
  readonly createdMs: number
  readonly lag: number
  readonly inFlight: number
  readonly fifo: boolean
  readonly backoffDelaysMs: readonly number[]
  readonly backoffInitialMs: number
  readonly backoffMaxMs: number
  readonly backoffMultiplier: number
  /** One client at a time subscribes to a lite topic: a new one takes it over. */
  readonly liteExclusive: boolean
  /** priority.factor: how many of 100 receives take the highest priority first. Left out: 100. */
  readonly priorityFactor?: number
  /** lite.sub.client.quota: lite topics that one client may subscribe to, at most 10,000. 0 is the default, 2,000. */
  readonly liteSubscriptionQuota: number
  /** remoting while classic consumers are in the group or hold its positions. Left out otherwise. */
  readonly protocol?: string
  /** Needs `with_usage`. */
  readonly usage?: GroupUsage
  /** As in CreateGroupRequest. Left out at their defaults. */
  readonly paused?: boolean
  readonly denyBroadcast?: boolean
  readonly retryQueueCount?: number
  readonly consumeFromMinDisabled?: boolean
  readonly consumeTimeoutMinute?: number
  readonly whichBrokerWhenConsumeSlowly?: number
  readonly deliveryRateMax?: number
  readonly inFlightMax?: number
  readonly liteWildcard?: boolean
  readonly liteResetOnTakeover?: boolean
  readonly liteResetOnUnsubscribe?: boolean
  readonly liteEventsMax?: number
  readonly unordered?: boolean
  /** The parent topic, whether it was declared or bound at the first use. */
  readonly liteBindTopic?: string
}

export interface GroupUsage {
  /** Acknowledged, or passed by a committed offset, on average over the last minute. */
  readonly messagesPerSecond: number
  readonly deadLetters: number
}

export interface ListGroupsResponse {
  readonly groups: readonly GroupSummary[]
  /** Only from a group that has joined a cluster. */
  readonly coverage?: Coverage
}

export interface DescribeGroupRequest {
  readonly name: string
  /** Also report `retrying` and `lag_ms` of the queues, which can read from disk. */
  readonly withBacklog: boolean
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export interface GroupQueueStatus {
  readonly topic: string
  readonly queueId: number
  readonly committed: number
  readonly cursor: number
  readonly nextOffset: number
  readonly inFlight: number
  readonly lag: number
  readonly minOffset: number
  /** Messages that retention took away before the group was given them. */
  readonly missed: number
  /** The offset that the group keeps itself, if it does, and when it was stored. */
  readonly storedOffset?: number
  readonly storedAtMs?: number
  /**
   * The part of `in_flight` that is past its invisible time or past its first attempt. This field and the next need
   * `with_backlog`, and are absent beyond the limits of one call.
   */
  readonly retrying?: number
  /** How long the oldest unacknowledged message has been in the queue; 0 without lag. */
  readonly lagMs?: number
  /** The queue is that of a lite topic. Of these the ones with the most to do are listed, at most 1,000. */
  readonly liteTopic?: string
  /** Only from a group that has joined a cluster. */
  readonly brokerGroup?: string
  /** POP if `mqadmin setConsumeMode` has set that mode for the group and the topic. Left out for PULL. */
  readonly consumeMode?: string
}

export interface GroupDescription {
  readonly summary: GroupSummary | null
  readonly queues: readonly GroupQueueStatus[]
  readonly losses: RetentionLosses | null
  readonly balance?: GroupBalance
  /** Only from a group that has joined a cluster. */
  readonly coverage?: Coverage
}

/**
 * What became of the messages of a consumer group. `entered` is the sum of the other fields. Messages that ended before the
 * rise to format level 16 are left out.
 */
export interface GroupBalance {
  readonly entered: number
  readonly waiting: number
  readonly inFlight: number
  readonly acknowledged: number
  readonly filtered: number
  readonly deadLettered: number
  readonly expired: number
  /** On an operator's request. */
  readonly skipped: number
  /** Deleted by retention. */
  readonly lost: number
}

export interface InspectGroupRequest {
  readonly group: string
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export interface GroupInspection {
  readonly lag: number
  readonly paused: boolean
  readonly attemptsMax: number
  /** Averages over the last minute. `sent_per_second` covers the group's topics, before any filter. */
  readonly consumedPerSecond: number
  readonly sentPerSecond: number
  /** The clients with a waiting receive and the classic members, which dledger.v1.Clients may lack. */
  readonly receivers: readonly string[]
  /** The queues with the largest lag, at most 256 of each broker group. */
  readonly queues: readonly LaggingQueue[]
  /** The messages that classic consumers have sent back and that wait for their delay. */
  readonly delayedRetries: number
  readonly deadLetters: number
  /** While there are delayed retries: the newest message in each queue of the group's retry topic. */
  readonly latestRetries: readonly RetriedMessage[]
  /** The FIFO topics whose messages the group receives without order. */
  readonly unorderedTopics: readonly string[]
  /** One for each broker group in which the group has a delivery rate or an in-flight limit. */
  readonly limits: readonly DeliveryLimit[]
  /** Only from a group that has joined a cluster. */
  readonly coverage?: Coverage
}

export interface DeliveryLimit {
  /** 0 for no limit. */
  readonly deliveryRateMax: number
  readonly inFlightMax: number
  /** The rate was used up in the last seconds. */
  readonly isRateReached: boolean
  readonly isInFlightReached: boolean
  /** The lag in this broker group. */
  readonly lag: number
  /** The lowest age at which the group loses an unconsumed message in the topics with a lag. 0 if age ends none. */
  readonly retentionMs: number
}

export interface RetriedMessage {
  readonly queueId: number
  readonly offset: number
  readonly attempts: number
  /** Only from a group that has joined a cluster. */
  readonly brokerGroup?: string
}

export interface LaggingQueue {
  readonly topic: string
  readonly queueId: number
  readonly lag: number
  readonly lagMs: number
  /** How many queues of the topic the group reads in this broker group. */
  readonly queueCount: number
  /** claims, classic (committed offsets) or pull (the offsets of gRPC pull consumers). */
  readonly progress: string
  /**
   * Why the broker delivers nothing new: closed, writeOnly, hidden (by the read count), unsubscribed (a lite topic),
   * full (the limit of messages in flight) or filter (see `filter_wait`). Otherwise empty.
   */
  readonly obstacle: string
  readonly lockHolder: string
  /** The delivered message with the most attempts, or else the first unconsumed one. */
  readonly offset: number
  /** 0 if the broker has counted no delivery. */
  readonly attempts: number
  /** The hash of the last receiver's client id, or the id of its AMQP connection, as 16 hexadecimal digits. Empty for none. */
  readonly holder: string
  /** How long the message has been invisible in this attempt, or how long the committed offset has stayed at it. */
  readonly heldMs: number
  /** Later messages of the same message group wait for the message. */
  readonly isOrdered: boolean
  /** The number of invisible messages of each holder. */
  readonly holdings: Readonly<Record<string, number>>
  /** The number of unacknowledged messages with more than one attempt. */
  readonly failing: number
  /** ReleaseMessage would accept the message. */
  readonly isReleasable: boolean
  readonly filterWait?: FilterWait
  readonly liteTopic?: string
  /** Only from a group that has joined a cluster. */
  readonly brokerGroup?: string
}

/** A message at which consumers have stopped, because only the filter of other consumers matches it. */
export interface FilterWait {
  readonly offset: number
  /** The group's running filters. */
  readonly filters: readonly ConsumerFilter[]
}

export interface ConsumerFilter {
  /** Its first 200 characters. Version 1.2.0 leaves it empty for the filters from before a leader change. */
  readonly expression: string
  /** The last client that has used it, if known. */
  readonly clientIds: readonly string[]
  /** The message waits for this filter. */
  readonly isAwaited: boolean
  /** For EndFilter. */
  readonly id: string
}

export interface EndFilterRequest {
  readonly group: string
  readonly topic: string
  /** A ConsumerFilter's id. */
  readonly filterId: string
}

export interface EndFilterResponse {
  /** False if the filter was not running. */
  readonly ended: boolean
}

export interface ReleaseMessageRequest {
  readonly group: string
  readonly topic: string
  readonly queueId: number
  readonly offset: number
  /** The broker group that holds the message; can be empty if only one holds the topic. */
  readonly brokerGroups: readonly string[]
}

export interface ReleaseMessageResponse {
  /** The number of released messages. 0 if the message is finished or already visible. */
  readonly released: number
}

export interface SkipMessageRequest {
  readonly group: string
  readonly topic: string
  readonly queueId: number
  readonly offset: number
  readonly deadLetter: boolean
  /** The broker group that holds the message; can be empty if only one holds the topic. */
  readonly brokerGroups: readonly string[]
}

export interface SkipMessageResponse {
  /** False if the group had already finished the message. */
  readonly skipped: boolean
}

export interface ResetOffsetsRequest {
  readonly group: string
  readonly topic: string
  /** earliest, latest, time, offset, or rewind: a time, but no queue moves forward. */
  readonly to: string
  /** The time in milliseconds since 1970, or the offset. */
  readonly value: number
  /** All queues when left out. */
  readonly queueId?: number
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export interface ResetOffsetsResponse {
  readonly queues: readonly QueueOffset[]
  /** Only from a group that has joined a cluster. */
  readonly coverage?: Coverage
}

export interface ResetPreview {
  readonly queues: readonly QueueReset[]
  /** Only from a group that has joined a cluster. */
  readonly coverage?: Coverage
}

export interface QueueReset {
  readonly queueId: number
  readonly offset: number
  /**
   * The unconsumed messages that the group will not get, in-flight and parked ones included. Those of the group's retry
   * topic count in the first queue of each broker group.
   */
  readonly skipped: number
  /** The messages below the queue's minimum that the group has in flight or parked, and gets again. */
  readonly redelivered: number
  /** Only from a group that has joined a cluster. */
  readonly brokerGroup?: string
}

export interface QueueOffset {
  readonly queueId: number
  readonly offset: number
  /** Only from a group that has joined a cluster. */
  readonly brokerGroup?: string
}

export interface RedriveDeadLettersRequest {
  readonly group: string
  /** The topic through which the group gets them; empty: the one they were sent to. */
  readonly to: string
  readonly max: number
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export interface RedriveSelectedDeadLettersRequest {
  readonly group: string
  /** As in RedriveDeadLettersRequest. */
  readonly to: string
  /** 1 to 64 places in the group's dead letter topic. Without a broker group, a place is in the one that is called. */
  readonly letters: readonly QueueOffset[]
}

export interface RedriveDeadLettersResponse {
  readonly moved: number
  /** Why it ended before all were moved; empty when they were. */
  readonly reason: string
}

/** The broker groups that an answer covers. */
export interface Coverage {
  /** The groups that answered. For a change, those that it applied to. */
  readonly brokerGroups: readonly string[]
  /** The groups that a read could not cover. The answer lacks their part. */
  readonly missing: readonly MissingBrokerGroup[]
  /** Sentences about settings that differ between the groups, and about members that have yet to apply a change. */
  readonly warnings: readonly string[]
}

export interface MissingBrokerGroup {
  readonly brokerGroup: string
  readonly error: string
}

export interface BrokerGroupNames {
  readonly brokerGroups: readonly string[]
}

/** The broker groups among which a topic's message groups and lite topics are divided. */
export interface TopicPlacement {
  readonly epoch: number
  readonly brokerGroups: readonly string[]
  /** During a change, the groups after it. */
  readonly nextBrokerGroups: readonly string[]
}
