/** The calls of the replicated log and its broker, which lie below this layer. */
import { type LogIndex, logIndex, millis, type Millis } from '../base/brand.ts'
import { Reader, Writer } from '../base/bytes.ts'
import type { DiskSpace } from '../broker/api/lifecycle.ts'
import { decodeConfiguration, encodeConfiguration } from '../dledger/membership/configuration-codec.ts'
import {
  decodeFetch,
  decodeFetched,
  encodeFetch,
  encodeFetched,
  type FetchedLog,
} from '../dledger/repair/repair-codec.ts'
import type { ConfigurationAt } from '../raft/types.ts'
import type { Call } from './calls/call.ts'
import { BYTES, EMPTY } from './calls/codecs.ts'
import {
  FIELDS_TO_NUMBERS,
  FRAME_TO_FRAME,
  NUMBERS_BYTES_MAX,
  NUMBERS_ONLY,
  PAYLOAD_BYTES_MAX,
  PAYLOAD_TO_FRAME,
} from './calls/sizes.ts'

const TO_PEER = { target: 'member', permission: 'peer', repeatable: true } as const

/** Fetches raw log records for repair. */
export const FETCH_LOG_CALL: Call<{ readonly first: LogIndex; readonly bytesMax: number }, FetchedLog> = {
  ...TO_PEER,
  name: 'fetchLog',
  address: { envelope: 'peer', id: 4 },
  bytesMax: { request: NUMBERS_BYTES_MAX, reply: PAYLOAD_BYTES_MAX },
  request: { encode: ({ first, bytesMax }) => [encodeFetch(first, bytesMax)], decode: decodeFetch },
  reply: { encode: encodeFetched, decode: decodeFetched },
  timeoutMs: 3_000,
  channel: 'bulk',
  isFailStop: true,
  isServedInRecovery: true,
}

/** Offers a snapshot, or asks for a part of one (dledger/snapshot/snapshot-calls.ts). */
export const SNAPSHOT_CALL: Call<Uint8Array, Uint8Array> = {
  ...TO_PEER,
  name: 'state',
  address: { envelope: 'peer', id: 5 },
  bytesMax: PAYLOAD_TO_FRAME,
  request: BYTES,
  reply: BYTES,
  timeoutMs: 5_000,
  channel: 'bulk',
  isFailStop: true,
}

/** Sends the group's configuration: u64 its index, its bytes. */
export const MEMBERS_CALL: Call<ConfigurationAt, void> = {
  ...TO_PEER,
  name: 'members',
  address: { envelope: 'peer', id: 8 },
  bytesMax: FIELDS_TO_NUMBERS,
  request: {
    encode: ({ index, configuration }) => [
      new Writer(8).uint64(index).done(),
      encodeConfiguration(configuration),
    ],
    decode: (bytes) => {
      const reader = new Reader(bytes)
      return {
        index: logIndex(reader.uint64()),
        configuration: decodeConfiguration(reader.take(reader.left)),
      }
    },
  },
  reply: EMPTY,
  timeoutMs: 3_000,
  isFailStop: true,
  isServedInRecovery: true,
}

/** The reply is the request. It tests what a link carries. */
export const ECHO_CALL: Call<Uint8Array, Uint8Array> = {
  ...TO_PEER,
  name: 'echo',
  address: { envelope: 'peer', id: 27 },
  bytesMax: FRAME_TO_FRAME,
  request: BYTES,
  reply: BYTES,
  timeoutMs: 1_000,
  channel: 'bulk',
}

/** Reply: u64 milliseconds since 1970 by the member's clock. */
export const CLOCK_CALL: Call<void, Millis> = {
  ...TO_PEER,
  name: 'clock',
  address: { envelope: 'peer', id: 28 },
  bytesMax: NUMBERS_ONLY,
  request: EMPTY,
  reply: {
    encode: (wallMs) => [new Writer(8).uint64(wallMs).done()],
    decode: (bytes) => millis(new Reader(bytes).uint64()),
  },
  timeoutMs: 1_000,
  isServedInRecovery: true,
}

/**
 * Reply: u64 free bytes on the disk of the member's data directory, u64 bytes that it reserves, u8 1 while the member is
 * stopping, then u64 floor, u64 start of its log, and u64 that start plus the size of the log. Absent fields at the end
 * are omitted.
 */
export const SPACE_CALL: Call<void, DiskSpace> = {
  ...TO_PEER,
  name: 'space',
  address: { envelope: 'peer', id: 29 },
  bytesMax: NUMBERS_ONLY,
  request: EMPTY,
  reply: {
    encode: ({ freeBytes, reserveBytes, isStopping, log }) => [
      new Writer(16).uint64(Math.min(freeBytes, Number.MAX_SAFE_INTEGER)).uint64(reserveBytes).done(),
      ...(isStopping === true || log !== undefined ? [Uint8Array.of(isStopping === true ? 1 : 0)] : []),
      ...(log === undefined
        ? []
        : [new Writer(24).uint64(log.floor).uint64(log.start).uint64(log.end).done()]),
    ],
    decode: (bytes) => {
      const reader = new Reader(bytes)
      const space = { freeBytes: reader.uint64(), reserveBytes: reader.uint64() }
      const isStopping = reader.left > 0 && reader.uint8() === 1
      const log = reader.left > 0 && { floor: reader.uint64(), start: reader.uint64(), end: reader.uint64() }
      return { ...space, ...(isStopping && { isStopping }), ...(log && { log }) }
    },
  },
  timeoutMs: 1_000,
}

/** Sends a testimony (dledger/rollback/testimony.ts). */
export const TESTIMONY_CALL: Call<Uint8Array, void> = {
  ...TO_PEER,
  name: 'testimony',
  address: { envelope: 'peer', id: 26 },
  bytesMax: FIELDS_TO_NUMBERS,
  request: BYTES,
  reply: EMPTY,
  timeoutMs: 3_000,
}
