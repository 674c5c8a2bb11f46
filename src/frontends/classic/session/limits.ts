/** The limits on what classic clients register. A request that exceeds one fails with an error that names it. */
import { NAME_BYTES_MAX } from '../../../base/limits.ts'

/** The longest client id, group name or topic name, in characters. */
export const NAME_LENGTH_MAX = NAME_BYTES_MAX
/** The longest filter expression, in characters. */
export const EXPRESSION_LENGTH_MAX = 65_536
/** The producer groups, the consumer groups, and the published topics that one connection may register, each. */
export const GROUPS_PER_CONNECTION_MAX = 1024
/** The topics that one consumer may subscribe to. */
export const SUBSCRIPTIONS_MAX = 1024
/** The names and expressions that all connections of a member may register together, in characters. */
export const REGISTERED_LENGTH_MAX = 32 * 1024 * 1024
/** A registration ends this long after the last heartbeat or send that named it, as in RocketMQ. */
export const REGISTRATION_EXPIRY_MS = 120_000
