/** The commands that make, change and delete topics. */
import type { Millis } from '../../../base/brand.ts'

export interface CreateTopic {
  readonly type: 'createTopic'
  readonly name: string
  /** What the topic takes, see `topics.ts`: as in apache.rocketmq.v2, or `TOPIC_TYPE_MIXED`. */
  readonly messageType: number
  readonly queueCount: number
  /** After what time its idle lite topics end; left out: after the usual times (`lite-idle.ts`). */
  readonly liteExpirationMs?: Millis
}

/** Changes a topic in use. `null` leaves as it is. */
export interface UpdateTopic {
  readonly type: 'updateTopic'
  readonly name: string
  readonly queueCount: number | null
  /** As in apache.rocketmq.v2: 1 NONE, 2 READ, 3 WRITE, 4 READ_WRITE. */
  readonly permission: number | null
  /** How long its messages stay; 0: as long as the log keeps them. */
  readonly retentionMs: Millis | null
  /** After what time its idle lite topics end; 0: after the usual times. Left out: as it is. */
  readonly liteExpirationMs?: Millis
}

export interface DeleteTopic {
  readonly type: 'deleteTopic'
  readonly name: string
}
