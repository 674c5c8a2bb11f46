/** The layouts of claims and acknowledgements. They are written by hand, because `struct` looks up each field by name. */
import { BytesError } from '../../../base/bytes.ts'
import { FLAG, type Layout, list32, readItems } from '../../../base/encoding/layout.ts'
import { CLIENT, MILLIS, OFFSET, QUEUE_PLACES, QUEUE_RANGES, REQUEST } from '../codec/fields.ts'
import type { Ack, Claim, ClaimInOrder, ClaimPart, Delivery, MergedAck, NextMessage } from '../commands.ts'
import type { Receipt } from '../primitives.ts'
import { OFFSET_RANGES, RECEIPT_RANGES } from './claims/range-codec.ts'

export const RECEIPT: Layout<Receipt> = {
  write: (into, { groupId, queue, offset, attempt, deadline }) =>
    into.uint32(groupId).uint32(queue).uint64(offset).uint32(attempt).uint64(deadline),
  read: (from) => ({
    groupId: from.uint32(),
    queue: from.uint32(),
    offset: OFFSET.read(from),
    attempt: from.uint32(),
    deadline: MILLIS.read(from),
  }),
}

export const RECEIPTS = list32(RECEIPT)

export const DELIVERIES = list32<Delivery>({
  write: (into, { groupId, queue, offset, attempt }) =>
    into.uint32(groupId).uint32(queue).uint64(offset).uint32(attempt),
  read: (from) => ({
    groupId: from.uint32(),
    queue: from.uint32(),
    offset: OFFSET.read(from),
    attempt: from.uint32(),
  }),
})

export const ACK: Layout<Ack> = {
  write: (into, { request, receipts }) => {
    REQUEST.write(into, request)
    RECEIPTS.write(into, receipts)
  },
  read: (from) => ({ type: 'ack', request: REQUEST.read(from), receipts: RECEIPTS.read(from) }),
}

export const ACK_RANGES: Layout<Ack> = {
  write: (into, { request, receipts }) => {
    REQUEST.write(into, request)
    RECEIPT_RANGES.write(into, receipts)
  },
  read: (from) => ({
    type: 'ack',
    request: REQUEST.read(from),
    receipts: RECEIPT_RANGES.read(from),
    inRanges: true,
  }),
}

const MERGED_REQUESTS = list32<MergedAck>({
  write: (into, { request, start }) => {
    REQUEST.write(into, request)
    into.uint32(start)
  },
  read: (from) => ({ request: REQUEST.read(from), start: from.uint32() }),
})

/** As `ACK_RANGES`, then u32 count, and for each further request its key and the u32 index of its first receipt. */
export const ACK_MERGED: Layout<Ack> = {
  write: (into, command) => {
    ACK_RANGES.write(into, command)
    MERGED_REQUESTS.write(into, command.merged ?? [])
  },
  read: (from) => {
    const { request, receipts } = ACK_RANGES.read(from)
    const merged = MERGED_REQUESTS.read(from)
    let previous = 0
    for (const { start } of merged) {
      if (start < previous || start > receipts.length)
        throw new BytesError('the start of a merged request is out of range')
      previous = start
    }
    return { type: 'ack', request, receipts, inRanges: true, merged }
  },
}

/** As `ACK_MERGED`, whose list of further requests may be empty. */
export const ACK_LATE: Layout<Ack> = {
  write: (into, command) => ACK_MERGED.write(into, command),
  read: (from) => ({ ...ACK_MERGED.read(from), acceptsLate: true }),
}

const PARTS = list32<ClaimPart>({
  write: (into, { queue, start, end, offsets, again }) => {
    into.uint32(queue).uint64(start).uint64(end).uint32(offsets.length).uint32(again.length)
    for (const offset of offsets) into.uint64(offset)
    for (const offset of again) into.uint64(offset)
  },
  read: (from) => {
    const queue = from.uint32()
    const start = OFFSET.read(from)
    const end = OFFSET.read(from)
    const offsetCount = from.uint32()
    const againCount = from.uint32()
    const offsets = readItems(from, offsetCount, OFFSET)
    return { queue, start, end, offsets, again: readItems(from, againCount, OFFSET) }
  },
})

const RANGE_PARTS = list32<ClaimPart>({
  write: (into, { queue, start, end, offsets, again }) => {
    OFFSET_RANGES.write(into.uint32(queue).uint64(start).uint64(end), offsets)
    OFFSET_RANGES.write(into, again)
  },
  read: (from) => ({
    queue: from.uint32(),
    start: OFFSET.read(from),
    end: OFFSET.read(from),
    offsets: OFFSET_RANGES.read(from),
    again: OFFSET_RANGES.read(from),
  }),
})

export const CLAIM = claimWith(PARTS, undefined)
export const CLAIM_RANGES = claimWith(RANGE_PARTS, true)

function claimWith(partsLayout: Layout<readonly ClaimPart[]>, inRanges: true | undefined): Layout<Claim> {
  return {
    write: (into, { request, client, groupId, invisibleMs, autoRenew, parts }) => {
      REQUEST.write(into, request)
      CLIENT.write(into, client)
      into.uint32(groupId).uint64(invisibleMs).uint8(Number(autoRenew))
      partsLayout.write(into, parts)
    },
    read: (from) => ({
      type: 'claim',
      request: REQUEST.read(from),
      client: CLIENT.read(from),
      groupId: from.uint32(),
      invisibleMs: MILLIS.read(from),
      autoRenew: FLAG.read(from),
      parts: partsLayout.read(from),
      inRanges,
    }),
  }
}

const LANES = list32<ClaimInOrder['lanes'][number]>({
  write: (into, { key, messages }) => QUEUE_PLACES.write(into.uint64(key), messages),
  read: (from) => ({ key: from.uint64(), messages: QUEUE_PLACES.read(from) }),
})

const NEXT_MESSAGES = list32<NextMessage>({
  write: (into, { queue, offset, orderHash, handedOut }) =>
    into.uint32(queue).uint64(offset).uint32(orderHash).uint8(Number(handedOut)),
  read: (from) => ({
    queue: from.uint32(),
    offset: OFFSET.read(from),
    orderHash: from.uint32(),
    handedOut: FLAG.read(from),
  }),
})

export const CLAIM_IN_ORDER: Layout<ClaimInOrder> = {
  write: (into, { request, client, groupId, topicId, invisibleMs, autoRenew, lanes, cursors, messages }) => {
    REQUEST.write(into, request)
    CLIENT.write(into, client)
    into.uint32(groupId).uint32(topicId).uint64(invisibleMs).uint8(Number(autoRenew))
    LANES.write(into, lanes)
    QUEUE_RANGES.write(into, cursors)
    NEXT_MESSAGES.write(into, messages)
  },
  read: (from) => ({
    type: 'claimInOrder',
    request: REQUEST.read(from),
    client: CLIENT.read(from),
    groupId: from.uint32(),
    topicId: from.uint32(),
    invisibleMs: MILLIS.read(from),
    autoRenew: FLAG.read(from),
    lanes: LANES.read(from),
    cursors: QUEUE_RANGES.read(from),
    messages: NEXT_MESSAGES.read(from),
  }),
}
