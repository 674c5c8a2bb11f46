/** What all clients of the simulated broker are made of: stored messages, and choices as the leader makes them. */
import { logPosition, type Millis } from '../../src/base/brand.ts'
import { utf8 } from '../../src/base/bytes.ts'
import { crc32 } from '../../src/base/crc32.ts'
import { ClaimPlanner } from '../../src/broker/consume/claim-planner.ts'
import { type BrokerMachine, MESSAGE_TYPE_NORMAL } from '../../src/broker/machine/index.ts'
import type { ClaimPart, Pointer } from '../../src/broker/machine/commands.ts'
import {
  STORED_HEADER_BYTES,
  TYPED_HEADER_BYTES,
  writeStoredHeader,
} from '../../src/broker/machine/queue/stored-message.ts'
import { ALL_MESSAGES } from '../../src/broker/filter/tag-filter.ts'

/** Stands for a pointer that is not in memory: planning needs no more than that there is one. */
export const SOME_POINTER: Pointer = { position: logPosition(0), size: 1, tagHash: 0 }

/** The message of this id. With a value it is of another type than NORMAL. */
export function storedMessage(
  id: number,
  messageType = MESSAGE_TYPE_NORMAL,
  value?: number,
  hash = 0n,
): Uint8Array {
  const raw = utf8(`body ${id}`)
  const headerBytes = value === undefined ? STORED_HEADER_BYTES : TYPED_HEADER_BYTES
  const message = new Uint8Array(headerBytes + raw.byteLength)
  writeStoredHeader(message, {
    messageType,
    ...(value !== undefined && { value, hash }),
    identityA: Math.imul(id, 0x9e37_79b1) >>> 0,
    identityB: id,
    bodyCrc: crc32(raw),
    tagHash: 0,
    rawLength: raw.byteLength,
    systemStart: 0,
    systemLength: 0,
    bodyStart: 0,
    bodyLength: raw.byteLength,
    storedAtMs: 0,
  })
  message.set(raw, headerBytes)
  return message
}

/** What the leader would hand out to a receiver of a group that reads in no order. */
export function planClaim(
  machine: BrokerMachine,
  names: { readonly topic: string; readonly group: string },
  now: Millis,
  { messagesMax, rotation }: { readonly messagesMax: number; readonly rotation: number },
): readonly ClaimPart[] {
  const [group, topic] = [machine.group(names.group), machine.topic(names.topic)]
  if (group === undefined || topic === undefined) return []
  const planner = new ClaimPlanner({
    view: machine,
    group,
    topic,
    now,
    pointer: (queue, offset) => machine.pointerInMemory(queue, offset) ?? SOME_POINTER,
    stored: () => undefined,
    isBusy: () => false,
  })
  return planner.plan({ filter: ALL_MESSAGES, messagesMax }, rotation).parts
}
