import {
  type MessageRecord,
  readRecord,
  withProperties,
} from '../../../src/remoting/message/record-reader.ts'

/** A record with no body, stored at 1,000 ms. */
export function recordOf(offset: number, properties: Record<string, string>): MessageRecord {
  const bytes = Buffer.alloc(91)
  bytes.writeUInt32BE(91, 0)
  bytes.writeUInt32BE(0xdaa3_20a7, 4)
  bytes.writeUInt32BE(offset, 24)
  bytes.writeUInt32BE(1_000, 60)
  return readRecord(withProperties(readRecord(bytes), new Map(Object.entries(properties))))
}
