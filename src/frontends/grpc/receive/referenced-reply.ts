/**
 * The leader's reply to a receive or pull with references in place of messages. It has three items: an empty one, which
 * no other reply starts with; a `ReferencedReply`; and the last item of the client's response.
 */
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import {
  decoded,
  encoded,
  FLAG,
  type Layout,
  list,
  NUMBER,
  struct,
  TEXT,
} from '../../../base/encoding/layout.ts'
import type { PulledMessage, ReceivedMessage } from '../../../broker/api/delivery.ts'
import type { Receipt } from '../../../broker/api/state.ts'
import type { CallHead } from '../legacy/call-head.ts'
import { REFERENCES, type References } from '../../../messaging/path/follower-deliveries.ts'
import type { LeaderContext } from '../../../messaging/leader-context.ts'
import { hasCompressedBody } from '../../../messaging/consume/plain-bodies.ts'

type Place = Pick<PulledMessage, 'queueId' | 'offset'>
type Claim = Pick<ReceivedMessage, 'queueId' | 'attempt' | 'receipt'>

/** A receive has one claim for each reference, and a pull has one place. */
export interface ReferencedReply {
  readonly references: References
  readonly group: string
  readonly topic: string
  readonly deadLetter: boolean
  readonly storeHost: string
  /** Whether receipt handles name the broker group. */
  readonly isJoined: boolean
  readonly claims: readonly Claim[]
  readonly places: readonly Place[]
}

const MARKER = new Uint8Array(0)

const CLAIM: Layout<Claim> = {
  write: (into, { queueId, attempt, receipt }) => {
    into.varint(queueId).varint(attempt).varint(receipt.groupId).varint(receipt.queue)
    into.varint(receipt.offset).varint(receipt.attempt).varint(receipt.deadline)
  },
  read: (from) => ({
    queueId: from.varint(),
    attempt: from.varint(),
    receipt: {
      groupId: from.varint() as Receipt['groupId'],
      queue: from.varint() as Receipt['queue'],
      offset: from.varint() as QueueOffset,
      attempt: from.varint(),
      deadline: from.varint() as Millis,
    },
  }),
}

const REPLY = struct<ReferencedReply>({
  references: REFERENCES,
  group: TEXT,
  topic: TEXT,
  deadLetter: FLAG,
  storeHost: TEXT,
  isJoined: FLAG,
  claims: list(CLAIM),
  places: list(struct<Place>({ queueId: NUMBER, offset: NUMBER })),
})

/** The messages of a receive or of a pull, all of one topic. */
interface Selected {
  readonly group: string
  readonly claims?: readonly ReceivedMessage[]
  readonly places?: readonly PulledMessage[]
}

/**
 * The first two items; `undefined` if the leader must build the response. It does so for compressed bodies, because
 * their plain size decides how many messages the response has.
 */
export function referenceItems(
  { deliveries, storeHost, view }: LeaderContext,
  head: CallHead,
  { group, claims = [], places = [] }: Selected,
): readonly Uint8Array[] | undefined {
  const messages = claims.length > 0 ? claims : places
  const [first] = messages
  if (head.acceptsReferences !== true || first === undefined || hasCompressedBody(messages)) return undefined
  const references = deliveries?.refer(messages)
  if (references === undefined) return undefined
  const { topic, deadLetter } = first
  const isJoined = view.brokerGroups.groups.size > 0
  return [
    MARKER,
    encoded(REPLY, { references, group, topic, deadLetter, storeHost, isJoined, claims, places }),
  ]
}

/** `undefined` if the items are a whole response. Throws `BytesError`. */
export function referencedReplyOf([first, second]: readonly Uint8Array[]): ReferencedReply | undefined {
  return first?.byteLength === 0 && second !== undefined ? decoded(REPLY, second) : undefined
}
