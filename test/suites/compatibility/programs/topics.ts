/** Creates topics without the client under test, whose first release has no `admin`. */
import type { Member } from '../../../../harness/member.ts'

/** The values of `apache.rocketmq.v2.MessageType`. */
const TYPES = { NORMAL: 1, FIFO: 2, DELAY: 3, TRANSACTION: 4 } as const

/** The topic has one queue, so that offsets and the order of delivery are equal in every run. */
export function createTopic(
  member: Member,
  name: string,
  type: keyof typeof TYPES = 'NORMAL',
): Promise<void> {
  return member.admin.createTopic(name, 1, TYPES[type])
}
