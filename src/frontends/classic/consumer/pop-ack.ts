/** ACK_MESSAGE, BATCH_ACK_MESSAGE and CHANGE_MESSAGE_INVISIBLETIME: what a consumer does with a popped message. */
import { onGroup, onTopic, type Permission } from '../../../auth/permission.ts'
import { millis, queueOffset } from '../../../base/brand.ts'
import { BrokerError } from '../../../base/errors.ts'
import { INVISIBLE_MS_MAX, REQUEST_FIELDS_MAX } from '../../../base/limits.ts'
import { checkInteger } from '../../../base/text/request-rules.ts'
import { RETRY_PREFIX } from '../../../broker/api/catalog.ts'
import type { Broker } from '../../../broker/api/lifecycle.ts'
import type { Receipt } from '../../../broker/api/state.ts'
import type { Call, Command, Handler, Reply } from '../api.ts'
import { booleanField, integerField, textField } from '../codec/fields.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { batchAckOf } from '../session/bodies.ts'
import type { ConsumerContext } from './context.ts'
import { type PopReceipt, readPopReceipt } from './pop-receipt.ts'

const EXPIRED: Reply = {
  code: ResponseCode.NO_MESSAGE,
  remark:
    'the receipt is no longer valid: its invisible time has passed, or the group was reset or now pulls',
}

/** One delivery, as a request names it. */
interface Popped extends PopReceipt {
  readonly group: string
  /** The topic that was popped. */
  readonly topic: string
}

export function popAckHandlers({ broker }: ConsumerContext): Handler[] {
  const acknowledges = (code: number, read: (command: Command) => Popped[]): Handler => ({
    code,
    at: 'leader',
    permissions: (command) => permissionsOf(read(command)),
    handle: (call, command) => acknowledge(broker, call, read(command)),
  })
  return [
    acknowledges(RequestCode.ACK_MESSAGE, (command) => [poppedOf(command)]),
    acknowledges(RequestCode.BATCH_ACK_MESSAGE, batchOf),
    {
      code: RequestCode.CHANGE_MESSAGE_INVISIBLETIME,
      at: 'leader',
      permissions: (command) => permissionsOf([poppedOf(command)]),
      handle: (call, command) => changeInvisible(broker, call, command),
    },
  ]
}

/** The valid receipts of a batch take effect even if others have expired. */
async function acknowledge(broker: Broker, { requestKey }: Call, popped: readonly Popped[]): Promise<Reply> {
  const receipts = popped.map((one) => receiptOf(broker, one))
  const valid = await broker.operations.ack({ requestKey, clientId: '', receipts })
  return valid.includes(false) ? EXPIRED : { code: ResponseCode.SUCCESS }
}

async function changeInvisible(broker: Broker, { requestKey }: Call, command: Command): Promise<Reply> {
  const invisibleMs = integerField(command, 'invisibleTime')
  checkInteger('the header field "invisibleTime"', invisibleMs, 0, INVISIBLE_MS_MAX)
  const receipt = receiptOf(broker, poppedOf(command))
  if (receipt === undefined) return EXPIRED
  const request = {
    requestKey,
    clientId: '',
    receipt,
    invisibleMs,
    suspend: booleanField(command, 'suspend'),
  }
  if (!(await broker.operations.changeInvisible(request)).valid) return EXPIRED
  const fields = {
    popTime: broker.now(),
    invisibleTime: invisibleMs,
    reviveQid: broker.deliveryMask.issue(receipt) | 0,
  }
  return { code: ResponseCode.SUCCESS, fields }
}

/** A receipt names its topic and group, so one from before either was created again must not match a new delivery. */
function receiptOf({ machine, time, deliveryMask }: Broker, popped: Popped): Receipt | undefined {
  const [group, topic] = [machine.group(popped.group), machine.topic(popped.topic)]
  if (group === undefined || topic === undefined) return undefined
  const [now, createdAt] = [time.now(), Math.max(group.createdAt, topic.createdAt)]
  // Log time can have been set back to before the creation.
  if (popped.popTime < createdAt && createdAt <= now) return undefined
  const queue = (popped.isRetry ? machine.retryTopic(group.id, topic.id) : topic)?.queues[popped.queueId]
  if (queue === undefined) return undefined
  const deadline = millis(Math.max(0, time.timeWithLeader() + popped.popTime + popped.invisibleMs - now))
  const offset = queueOffset(popped.offset)
  return deliveryMask.read({ groupId: group.id, queue, offset, attempt: popped.delivery, deadline })
}

/** For a message of the retry topic, Java names that topic in the header. */
function poppedOf(command: Command): Popped {
  const [group, named] = [textField(command, 'consumerGroup'), textField(command, 'topic')]
  const retryPrefix = ['+', '_']
    .map((joint) => RETRY_PREFIX + group + joint)
    .find((one) => named.startsWith(one))
  const topic = named.slice(retryPrefix?.length)
  return { ...readPopReceipt(textField(command, 'extraInfo')), group, topic }
}

/** Each item has a set of bits, little-endian, for the offsets from its first one on. */
function batchOf(command: Command): Popped[] {
  const popped: Popped[] = []
  for (const { c: group, t: topic, r, so, q: queueId, rq, pt: popTime, it, b } of batchAckOf(command).acks) {
    const common = { group, topic, queueId, popTime, invisibleMs: it, delivery: rq >>> 0, isRetry: r !== '0' }
    const bits = Buffer.from(b, 'base64')
    for (let bit = 0; bit < 8 * bits.length; bit++) {
      if (((bits[bit >> 3] ?? 0) & (1 << (bit & 7))) === 0) continue
      if (popped.push({ ...common, offset: so + bit }) > REQUEST_FIELDS_MAX) {
        throw new BrokerError('BAD_REQUEST', `a batch acknowledges at most ${REQUEST_FIELDS_MAX} messages`)
      }
    }
  }
  return popped
}

function permissionsOf(popped: readonly Popped[]): Permission[] {
  return [
    ...Array.from(new Set(popped.map(({ group }) => group)), (group) => onGroup(group, 'Sub')),
    ...Array.from(new Set(popped.map(({ topic }) => topic)), (topic) => onTopic(topic, 'Sub')),
  ]
}
