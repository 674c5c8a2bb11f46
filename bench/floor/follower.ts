/** `follower FILE PEER_PORT`: verifies and syncs the records of the floor's leader, and answers each with one byte. */
import { connect } from 'node:net'
import { crc32 } from 'node:zlib'
import { BUFFER_BYTES, CHECKSUM_AT, HEADER_BYTES, Log } from './log.ts'

const READ_BYTES = 2 ** 20

const [file = '', port] = process.argv.slice(2)
const log = new Log(file)
const input = Buffer.allocUnsafe(BUFFER_BYTES)
const chunk = Buffer.allocUnsafe(READ_BYTES)
let filled = 0
const onread = { buffer: chunk, callback: received }
const leader = connect({ host: '127.0.0.1', port: Number(port), noDelay: true, onread }, () =>
  console.log('ready'),
)

/** Returns false to pause the socket. */
function received(size: number): boolean {
  filled += chunk.copy(input, filled, 0, size)
  if (!log.isWriting) store()
  return hasRoom()
}

function hasRoom(): boolean {
  return filled + READ_BYTES <= input.length
}

function store(): void {
  let at = 0
  let records = 0
  for (; at + HEADER_BYTES <= filled; records++) {
    const end = at + input.readUInt32BE(at)
    if (end > filled) break
    if (crc32(input.subarray(at + HEADER_BYTES, end)) !== input.readUInt32BE(at + CHECKSUM_AT))
      throw new Error('a record has a wrong checksum')
    at = end
  }
  if (records === 0) return
  log.append(input.subarray(0, at), () => {
    input.copyWithin(0, at, filled)
    filled -= at
    leader.write(Buffer.alloc(records))
    if (hasRoom()) leader.resume()
    store()
  })
}
