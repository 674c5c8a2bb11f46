/**
 * The encoding of transaction commands. All numbers are big-endian, and a list starts with a u32 count.
 *
 *  34 endTransaction    u64 transaction, u32 topic id, u8 resolution (1 commit, 2 rollback)
 *  35 checkTransactions list of: u64 transaction, u32 checks before, u8 what (0 parked, 1 checked), u64 next time
 *  36 moveTransactions  list of: u64 transaction, u64 old position, u32 size; then the stored messages
 */
import type { LogPosition, Millis } from '../../../base/brand.ts'
import { BytesError, type Reader, type Writer } from '../../../base/bytes.ts'
import { readStoredHeader } from '../queue/stored-message.ts'
import type {
  CheckTransactions,
  EndTransaction,
  MovedHalf,
  MoveTransactions,
  Resolution,
  TransactionCheck,
} from './transaction-commands.ts'

/** The size of each item in the list that precedes the stored messages of a `moveTransactions`. */
export const MOVED_HALF_BYTES = 20
const CHECK_BYTES = 21

/** The resolutions by their numbers. */
const RESOLUTIONS: readonly (Resolution | undefined)[] = [undefined, 'commit', 'rollback']

export function resolutionNumber(resolution: Resolution): number {
  return RESOLUTIONS.indexOf(resolution)
}

/** Decodes a resolution; `undefined` for an invalid number. */
export function resolutionOf(number: number): Resolution | undefined {
  return RESOLUTIONS[number]
}

export function writeEndTransaction(into: Writer, command: EndTransaction): void {
  into.uint64(command.transaction).uint32(command.topicId).uint8(resolutionNumber(command.resolution))
}

export function readEndTransaction(body: Reader): EndTransaction {
  const transaction = body.uint64() as LogPosition
  const topicId = body.uint32()
  const resolution = resolutionOf(body.uint8())
  if (resolution === undefined) throw new BytesError('the transaction outcome is neither commit nor rollback')
  return { type: 'endTransaction', transaction, topicId, resolution }
}

export function writeCheckTransactions(into: Writer, { items }: CheckTransactions): void {
  into.uint32(items.length)
  for (const { transaction, checks, nextAt } of items) {
    into
      .uint64(transaction)
      .uint32(checks)
      .uint8(nextAt === null ? 0 : 1)
      .uint64(nextAt ?? 0)
  }
}

export function readCheckTransactions(body: Reader): CheckTransactions {
  return { type: 'checkTransactions', items: readMany(body, CHECK_BYTES, readCheck) }
}

function readCheck(body: Reader): TransactionCheck {
  const transaction = body.uint64() as LogPosition
  const checks = body.uint32()
  const what = body.uint8()
  const nextAt = body.uint64() as Millis
  if (what > 1) throw new BytesError('a flag is neither 0 nor 1')
  return { transaction, checks, nextAt: what === 1 ? nextAt : null }
}

/** Writes the list that precedes the stored messages of a `moveTransactions`. */
export function writeMovedHalves(into: Writer, items: readonly MovedHalf[]): void {
  into.uint32(items.length)
  for (const { transaction, position, stored } of items) {
    into.uint64(transaction).uint64(position).uint32(stored.byteLength)
  }
}

export function readMoveTransactions(body: Reader): MoveTransactions {
  const heads = readMany(body, MOVED_HALF_BYTES, (item) => ({
    transaction: item.uint64() as LogPosition,
    position: item.uint64() as LogPosition,
    size: item.uint32(),
  }))
  const items = heads.map(({ size, ...head }) => {
    const stored = body.take(size)
    const header = readStoredHeader(stored)
    if (header === undefined || header.headerBytes + header.rawLength !== size) {
      throw new BytesError('the moved bytes are not a valid message')
    }
    return { ...head, stored }
  })
  return { type: 'moveTransactions', items }
}

/** Checks the count against the remaining bytes before allocating. */
function readMany<T>(body: Reader, itemBytes: number, read: (body: Reader) => T): T[] {
  const count = body.uint32()
  if (count * itemBytes > body.left) throw new BytesError('a list count exceeds the remaining bytes')
  return Array.from({ length: count }, () => read(body))
}
