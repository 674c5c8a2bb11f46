import {
  type MessageRecord,
  readRecord,
  withProperties,
} from '../../../src/frontends/classic/message/record-reader.ts'

/** A record that was stored at 1,000 ms. */
export function recordOf(offset: number, properties: Record<string, string>, body = ''): MessageRecord {
  const bytes = Buffer.alloc(91 + body.length)
  bytes.writeUInt32BE(bytes.length, 0)
  bytes.writeUInt32BE(body.length, 84)
  bytes.write(body, 88)
  bytes.writeUInt32BE(0xdaa3_20a7, 4)
  bytes.writeUInt32BE(offset, 24)
  bytes.writeUInt32BE(1_000, 60)
  return readRecord(withProperties(readRecord(bytes), new Map(Object.entries(properties))))
}
