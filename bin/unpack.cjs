/**
 * usage: node unpack.cjs DIRECTORY DROPPED_COUNT
 * Unpacks a tar stream of the GNU, ustar or pax format from standard input, without the first components of each path.
 * `deploy` sends this program to the hosts, because a minimal host has no `tar`. Owners and times are not kept.
 */
'use strict'

const fs = require('node:fs')
const paths = require('node:path')

const BLOCK_BYTES = 512
const CHUNK_BYTES = 1 << 20
const TYPE = { file: '0', link: '1', symlink: '2', directory: '5', longPath: 'L', longLink: 'K', pax: 'x' }

const [target, droppedCount] = process.argv.slice(2)

try {
  unpack()
} catch (error) {
  console.error(`the upload cannot be unpacked: ${error.message}`)
  process.exitCode = 1
}

/** Throws unless the stream has its end marker. */
function unpack() {
  let overrides = {}
  for (let header = read(BLOCK_BYTES); header[0] !== 0; header = read(BLOCK_BYTES)) {
    const entry = parseHeader(header)
    if (entry.type === TYPE.longPath) overrides.path = text(read(entry.size))
    else if (entry.type === TYPE.longLink) overrides.linkpath = text(read(entry.size))
    else if (entry.type === TYPE.pax) overrides = parsePax(read(entry.size))
    else {
      create({ ...entry, ...overrides })
      overrides = {}
    }
    read(-entry.size & (BLOCK_BYTES - 1))
  }
  // The writer fails if its padding is not read.
  while (fs.readSync(0, Buffer.alloc(CHUNK_BYTES)) > 0);
}

function parseHeader(header) {
  const field = (start, end) => text(header.subarray(start, end))
  const prefix = field(257, 263) === 'ustar' ? field(345, 500) : ''
  return {
    path: (prefix && `${prefix}/`) + field(0, 100),
    mode: Number.parseInt(field(100, 108), 8),
    size: Number.parseInt(field(124, 136), 8),
    type: field(156, 157) || TYPE.file,
    linkpath: field(157, 257),
  }
}

function parsePax(bytes) {
  const records = bytes.toString().matchAll(/^\d+ (path|linkpath)=(.*)$/gm)
  return Object.fromEntries([...records].map(([, key, value]) => [key, value]))
}

function create({ path, mode, size, type, linkpath }) {
  const place = placeOf(path)
  fs.mkdirSync(type === TYPE.directory ? place : paths.dirname(place), { recursive: true })
  if (type === TYPE.directory) return
  // The file may be the Node that runs this program.
  fs.rmSync(place, { force: true })
  if (type === TYPE.link) fs.linkSync(placeOf(linkpath), place)
  else if (type === TYPE.symlink) fs.symlinkSync(linkpath, place)
  else if (type === TYPE.file) writeFile(place, mode, size)
  else throw new Error(`${path} is not a file`)
}

function writeFile(place, mode, size) {
  const file = fs.openSync(place, 'wx', mode & 0o100 ? 0o755 : 0o644)
  for (let left = size; left > 0; left -= CHUNK_BYTES)
    fs.writeFileSync(file, read(Math.min(left, CHUNK_BYTES)))
  fs.closeSync(file)
}

function placeOf(path) {
  const names = path.split('/')
  if (names.includes('..')) throw new Error(`${path} is outside it`)
  return paths.join(target, ...names.slice(Number(droppedCount)))
}

function read(size) {
  const bytes = Buffer.alloc(size)
  for (let at = 0; at < size;) {
    const count = fs.readSync(0, bytes, at, size - at, null)
    if (count === 0) throw new Error('it is incomplete')
    at += count
  }
  return bytes
}

function text(bytes) {
  return bytes.toString().split('\0')[0]
}
