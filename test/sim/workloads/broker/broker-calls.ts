/** Helpers for the simulated broker's clients: building stored messages, and planning claims as the leader does. */
import { logPosition, type Millis } from '../../../../src/base/brand.ts'
import { utf8 } from '../../../../src/base/bytes.ts'
import { crc32 } from '../../../../src/base/crc32.ts'
import { ClaimPlanner } from '../../../../src/broker/consume/receive/claim-planner.ts'
import { type BrokerMachine, MESSAGE_TYPE_NORMAL } from '../../../../src/broker/machine/index.ts'
import type { ClaimPart, Pointer } from '../../../../src/broker/machine/commands.ts'
import {
  STORED_HEADER_BYTES,
  TYPED_HEADER_BYTES,
  writeStoredHeader,
} from '../../../../src/broker/machine/queue/stored-message.ts'
import { ALL_MESSAGES } from '../../../../src/broker/filter/tag-filter.ts'

/** A placeholder for a pointer that is not in memory. Planning only needs the pointer to exist. */
export const SOME_POINTER: Pointer = { position: logPosition(0), size: 1, tagHash: 0 }

/** Builds the stored message for an id. Types other than NORMAL need a `value`. */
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

/** Plans a claim for a non-FIFO consumer group, as the leader would. */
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
