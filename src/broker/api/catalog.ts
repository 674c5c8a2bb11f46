/** Topics, consumer groups, forwards, users and settings. */
export { groupOrigin } from '../access/group-origin.ts'
export {
  autoQueueCount,
  autoTopicRefusal,
  confirmGroup,
  isDraining,
  wouldCreateGroup,
} from '../catalog/auto-creation.ts'
export { catalogLimits } from '../catalog/catalog-limits.ts'
export {
  CatalogAdmin,
  type GroupQueueStatus,
  type GroupRequest,
  type GroupSummary,
  type TopicSummary,
} from '../catalog/catalog-admin.ts'
export {
  type GroupChange,
  parentTopicOf,
  requireBindable,
  requireParentTopic,
  withinGroupShares,
} from '../catalog/lite-binding.ts'
export { expectReply, type NameResolver, topicMissing } from '../catalog/name-resolver.ts'
export {
  groupPolicy,
  type PolicyUpdate,
  policyUpdateOf,
  requireGroupLevel,
} from '../catalog/policy-update.ts'
export { withBacklog } from '../catalog/queue-backlog.ts'
export { allQueuesOf, messageCountOf, queueOf } from '../catalog/topic-queues.ts'
export {
  isReadable,
  isWritable,
  readsLite,
  requireReadable,
  staticTopicText,
} from '../catalog/topic-rules.ts'
export { withdrawCopy } from '../catalog/unused-copies.ts'
export { ForwardAdmin } from '../forward/forward-admin.ts'
export type { AccessCommand, SecretChange } from '../machine/access/access-commands.ts'
export { accessCommandFault, entryKey } from '../machine/access/apply-access.ts'
export { isAdministrator } from '../machine/access/users.ts'
export { policyFault } from '../machine/catalog/catalog-commands.ts'
export { VERSIONED_GROUP } from '../machine/catalog/catalog-declarations.ts'
export {
  attributesOf,
  DEFAULT_DELAYS_S,
  type GroupPolicy,
  plainPolicy,
  type RetryBackoff,
} from '../machine/catalog/group-policy.ts'
export {
  acceptedTypes,
  DEAD_LETTER_PREFIX,
  firstTopicOf,
  holdsOldMessages,
  isDeadLetterTopic,
  isRetryTopic,
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_NORMAL,
  MESSAGE_TYPE_PRIORITY,
  MESSAGE_TYPE_TRANSACTION,
  messageTypeName,
  PERMISSION_NONE,
  PERMISSION_READ,
  PERMISSION_READ_WRITE,
  PERMISSION_WRITE,
  RETRY_PREFIX,
  TOPIC_TYPE_MIXED,
} from '../machine/catalog/topics.ts'
export { retryTopicName } from '../machine/consume/dead-letters/retry-topics.ts'
export { missingOwner, settingChangesFault } from '../machine/settings/change-settings.ts'
export type { GroupSettings } from '../settings/group-settings.ts'
export { SettingsOperations, unconfirmed } from '../settings/settings-operations.ts'
export { awaitingFirstReader, backlogAfterDeletion, failuresKeptBy } from '../subscription/backlog-owners.ts'
export { type Declaration, declareSubscription, setKeeping } from '../subscription/declare-subscription.ts'
export { isBroadcasting } from '../subscription/record-comparison.ts'
export {
  requireNoJmsGroup,
  requireSubscription,
} from '../subscription/subscription-checks.ts'
export { subscriptionSummary } from '../subscription/subscription-summary.ts'
export type { SubscriptionView } from '../machine/subscription/subscriptions.ts'
export { TopicOwners } from '../settings/topic-owners.ts'
