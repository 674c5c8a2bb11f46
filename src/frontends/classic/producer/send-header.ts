/** The header of a send or a reply, which has long field names in requests 10 and 324 and single letters in the others. Pure. */
import type { Command } from '../api.ts'
import { booleanField, integerField, textField } from '../codec/fields.ts'
import { RequestCode } from '../codes.ts'

const LONG = {
  producerGroup: 'producerGroup',
  topic: 'topic',
  defaultTopic: 'defaultTopic',
  defaultTopicQueueNums: 'defaultTopicQueueNums',
  queueId: 'queueId',
  sysFlag: 'sysFlag',
  bornTimestamp: 'bornTimestamp',
  flag: 'flag',
  properties: 'properties',
  reconsumeTimes: 'reconsumeTimes',
  maxReconsumeTimes: 'maxReconsumeTimes',
  batch: 'batch',
}

const SHORT: typeof LONG = {
  producerGroup: 'a',
  topic: 'b',
  defaultTopic: 'c',
  defaultTopicQueueNums: 'd',
  queueId: 'e',
  sysFlag: 'f',
  bornTimestamp: 'g',
  flag: 'h',
  properties: 'i',
  reconsumeTimes: 'j',
  maxReconsumeTimes: 'l',
  batch: 'm',
}

const INT32_MAX = 0x7fff_ffff

/** `SendMessageRequestHeader`. */
export interface SendHeader {
  readonly producerGroup: string
  readonly topic: string
  readonly defaultTopic: string
  readonly defaultTopicQueueNums: number
  readonly queueId: number
  readonly sysFlag: number
  readonly bornTimestamp: number
  readonly flag: number
  readonly properties: string
  readonly reconsumeTimes: number
  /** Negative if absent. */
  readonly maxReconsumeTimes: number
  readonly batch: boolean
}

/** The names of the fields of this request. */
export function fieldNames({ code }: Command): typeof LONG {
  return code === RequestCode.SEND_MESSAGE || code === RequestCode.SEND_REPLY_MESSAGE ? LONG : SHORT
}

/** Throws BAD_REQUEST for a missing or malformed field. */
export function sendHeaderOf(command: Command): SendHeader {
  const names = fieldNames(command)
  return {
    producerGroup: textField(command, names.producerGroup),
    topic: textField(command, names.topic),
    defaultTopic: textField(command, names.defaultTopic, ''),
    defaultTopicQueueNums: integerField(command, names.defaultTopicQueueNums, 0),
    queueId: integerField(command, names.queueId),
    sysFlag: integerField(command, names.sysFlag, 0) | 0,
    bornTimestamp: integerField(command, names.bornTimestamp, 0),
    flag: integerField(command, names.flag, 0) | 0,
    properties: textField(command, names.properties, ''),
    reconsumeTimes: Math.min(Math.max(0, integerField(command, names.reconsumeTimes, 0)), INT32_MAX),
    maxReconsumeTimes: integerField(command, names.maxReconsumeTimes, -1),
    batch: command.code === RequestCode.SEND_BATCH_MESSAGE || booleanField(command, names.batch),
  }
}
