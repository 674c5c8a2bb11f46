/**
 * A small file with two slots, each in its own 4 KiB block, for frequently updated values. Writing one slot never
 * touches the other's sector, so a torn write cannot destroy both.
 *
 * ```
 *  0  u32  magic of the file's kind
 *  4  u32  format version, 1
 *  8  u64  sequence: the slot with the higher one is newer
 * 16  u64  first value
 * 24  u64  second value
 * 32       28 zero bytes
 * 60  u32  CRC-32 of the 60 bytes before it
 * ```
 */
import { setUint64, viewOf } from '../../../base/bytes.ts'
import { crc32 } from '../../../base/crc32.ts'
import type { DiskFile } from '../../../base/ports.ts'
import { readIfReadable } from '../../../store/read-fully.ts'

/** The distance between the slots: the write unit of Linux and of large disks. */
export const SLOT_BYTES = 4096

const CONTENT_BYTES = 64
const CRC_AT = 60
const VERSION = 1
const HIGH_HALF_MAX = 0x1f_ffff

export interface Slot {
  readonly sequence: number
  readonly first: number
  readonly second: number
}

export type SlotNumber = 0 | 1

export function otherSlot(slot: SlotNumber): SlotNumber {
  return slot === 0 ? 1 : 0
}

/** Encodes a slot, padded with zeros. */
export function encodeSlot(magic: number, slot: Slot): Uint8Array {
  const bytes = new Uint8Array(SLOT_BYTES)
  const view = viewOf(bytes)
  view.setUint32(0, magic)
  view.setUint32(4, VERSION)
  setUint64(view, 8, slot.sequence)
  setUint64(view, 16, slot.first)
  setUint64(view, 24, slot.second)
  view.setUint32(CRC_AT, crc32(bytes.subarray(0, CRC_AT)))
  return bytes
}

/** Reads the slot at `at`. `undefined` when it is torn, damaged or of another kind. Never throws. */
export function decodeSlot(magic: number, bytes: Uint8Array, at: number): Slot | undefined {
  if (bytes.byteLength < at + CONTENT_BYTES) return undefined
  const view = viewOf(bytes)
  if (view.getUint32(at + CRC_AT) !== crc32(bytes.subarray(at, at + CRC_AT))) return undefined
  if (view.getUint32(at) !== magic || view.getUint32(at + 4) !== VERSION) return undefined
  const [sequence, first, second] = [uint53(view, at + 8), uint53(view, at + 16), uint53(view, at + 24)]
  if (sequence === undefined || first === undefined || second === undefined) return undefined
  return { sequence, first, second }
}

/** Writes one slot. It is not durable until the file is synced. */
export async function writeSlot(
  file: DiskFile,
  magic: number,
  number: SlotNumber,
  slot: Slot,
): Promise<void> {
  await file.write([encodeSlot(magic, slot)], number * SLOT_BYTES)
}

/**
 * Returns the newest intact slot and its number; `undefined` if neither is intact. The slots are read separately, so
 * that a bad sector affects only one.
 */
export async function readSlots(
  file: DiskFile,
  magic: number,
): Promise<
  { readonly newest: Slot; readonly number: SlotNumber; readonly other: Slot | undefined } | undefined
> {
  const left = await readSlot(file, magic, 0)
  const right = await readSlot(file, magic, 1)
  if (left !== undefined && (right === undefined || left.sequence >= right.sequence)) {
    return { newest: left, number: 0, other: right }
  }
  return right === undefined ? undefined : { newest: right, number: 1, other: left }
}

async function readSlot(file: DiskFile, magic: number, number: SlotNumber): Promise<Slot | undefined> {
  const bytes = await readIfReadable(file, new Uint8Array(SLOT_BYTES), number * SLOT_BYTES)
  return bytes === undefined ? undefined : decodeSlot(magic, bytes, 0)
}

function uint53(view: DataView, at: number): number | undefined {
  const high = view.getUint32(at)
  return high > HIGH_HALF_MAX ? undefined : high * 0x1_0000_0000 + view.getUint32(at + 4)
}
