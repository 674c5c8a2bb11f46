/**
 * Writes text files as a POSIX ustar archive. Each file is a 512-byte header and its content, padded to a multiple of
 * 512 bytes, and two empty blocks end the archive. Numbers are octal text.
 *
 *   0 name | 100 mode | 108 uid | 116 gid | 124 size | 136 mtime | 148 checksum | 156 type | 257 magic | 345 directory
 */
import { posix } from 'node:path'
import { assert } from '../../base/assert.ts'

const BLOCK_BYTES = 512
const TAR_NAME_BYTES_MAX = 100
const DIRECTORY_BYTES_MAX = 155

/** `files` maps relative paths to contents. The files are readable by their owner only. */
export function tarArchive(files: ReadonlyMap<string, string>, modified: Date): Buffer {
  const blocks = [...files].flatMap(([path, text]) => {
    const content = Buffer.from(text)
    const padding = (BLOCK_BYTES - (content.length % BLOCK_BYTES)) % BLOCK_BYTES
    return [header(path, content.length, modified), content, Buffer.alloc(padding)]
  })
  return Buffer.concat([...blocks, Buffer.alloc(2 * BLOCK_BYTES)])
}

function header(path: string, size: number, modified: Date): Buffer {
  const { dir, base } = posix.parse(path)
  assert(Buffer.byteLength(base) <= TAR_NAME_BYTES_MAX, 'a file name fits a tar header')
  assert(Buffer.byteLength(dir) <= DIRECTORY_BYTES_MAX, 'a directory fits a tar header')
  const block = Buffer.alloc(BLOCK_BYTES)
  const writeOctal = (value: number, at: number, digits: number): void =>
    void block.write(`${value.toString(8).padStart(digits, '0')}\0`, at)
  block.write(base, 0)
  writeOctal(0o600, 100, 7)
  writeOctal(0, 108, 7)
  writeOctal(0, 116, 7)
  writeOctal(size, 124, 11)
  writeOctal(Math.floor(modified.getTime() / 1_000), 136, 11)
  block.write('0', 156)
  block.write('ustar\u000000', 257)
  block.write(dir, 345)
  // The checksum counts its own field as spaces.
  block.fill(' ', 148, 156)
  const checksum = block.reduce((sum, byte) => sum + byte, 0)
  writeOctal(checksum, 148, 6)
  return block
}
