/** A program for `node -e` that unpacks a tar stream, because a minimal host has no `tar`. */

/**
 * Reads the GNU, ustar or pax format from standard input. The arguments are the target directory, and the number of
 * leading path components to drop. Fails unless the stream has its end marker. Owners and times are not kept.
 */
export const UNPACK_SCRIPT = String.raw`
const fs = require("fs"), { dirname, join } = require("path")
const [target, dropped] = process.argv.slice(1)
const refuse = (reason) => { console.error("the upload cannot be unpacked: " + reason); process.exit(1) }
const read = (size) => {
  const bytes = Buffer.alloc(size)
  for (let at = 0; at < size; ) at += fs.readSync(0, bytes, at, size - at, null) || refuse("it is incomplete")
  return bytes
}
const text = (bytes, start, end) => bytes.toString("utf8", start, end).split("\0")[0]
const placeOf = (name) =>
  name.split("/").includes("..") ? refuse(name + " is outside it") : join(target, ...name.split("/").slice(+dropped))
try {
  let long = {}
  for (let header = read(512); header[0] !== 0; header = read(512)) {
    const [type, size] = [text(header, 156, 157) || "0", parseInt(text(header, 124, 136), 8)]
    const prefix = text(header, 257, 263) === "ustar" ? text(header, 345, 500) : ""
    const name = long.path ?? (prefix && prefix + "/") + text(header, 0, 100)
    const link = long.linkpath ?? text(header, 157, 257)
    if (type === "L" || type === "K") long[type === "L" ? "path" : "linkpath"] = text(read(size))
    else if (type === "x" || type === "g")
      for (const [, key, value] of read(size).toString().matchAll(/^\d+ (path|linkpath)=(.*)$/gm)) long[key] = value
    else {
      const path = placeOf(name)
      long = {}
      fs.mkdirSync(type === "5" ? path : dirname(path), { recursive: true })
      if (type !== "5") fs.rmSync(path, { force: true })
      if (type === "1") fs.linkSync(placeOf(link), path)
      else if (type === "2") fs.symlinkSync(link, path)
      else if (type === "0") {
        const file = fs.openSync(path, "wx", parseInt(text(header, 100, 108), 8) & 0o100 ? 0o755 : 0o644)
        for (let left = size; left > 0; left -= 1 << 20) fs.writeFileSync(file, read(Math.min(left, 1 << 20)))
        fs.closeSync(file)
      } else if (type !== "5") refuse(name + " is not a file")
    }
    read(-size & 511)
  }
  while (fs.readSync(0, Buffer.alloc(1 << 16)) > 0);
} catch (error) {
  refuse(error.message)
}
`
