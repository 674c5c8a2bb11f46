/** The forms in which a file holds a single key. Rule: a file that an earlier version accepted gives the same key. */

/** A 256-bit key in hexadecimal, which may be wrapped as by `xxd -p`, or in base64. Lines with `#` first are comments. */
export function parseKey256(text: string): Buffer | undefined {
  const key = text.replaceAll(/^[ \t]*#.*/gm, '').replaceAll(/\s/g, '')
  if (/^[\da-f]{64}$/i.test(key)) return Buffer.from(key, 'hex')
  return /^[A-Za-z\d+/]{43}=$/.test(key) ? Buffer.from(key, 'base64') : undefined
}

/** Drops the blank lines around a secret key. Spaces on its own line are part of it. */
export function secretLineOf(text: string): string {
  return text.replace(/[\r\n]\s*$/, '').replace(/^\s*[\r\n]/, '')
}
