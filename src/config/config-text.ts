/** Reads a configuration file as text. */
import { closeSync, openSync, readSync, statSync } from 'node:fs'
import { BrokerError, messageOf } from '../base/errors.ts'
import { decodeSavedText } from '../base/text/saved-text.ts'

/** The largest configuration file. */
export const CONFIG_BYTES_MAX = 1024 * 1024

/** Reads UTF-8, or UTF-16 with a byte order mark. `kind` names the file in errors. Throws `BrokerError` CONFIG_INVALID. */
export function readConfigText(file: string, kind = 'configuration'): string {
  try {
    return decodeSavedText(readBounded(file))
  } catch (cause) {
    throw new BrokerError('CONFIG_INVALID', `the ${kind} ${file} cannot be read: ${messageOf(cause)}`, {
      cause,
    })
  }
}

/** Returns a function that gives the current text of the file. A pipe can be read only once, so its text is kept. */
export function configTextReader(file: string): () => string {
  const first = readConfigText(file)
  if (!statSync(file).isFile()) return () => first
  return () => readConfigText(file)
}

/** The file may be a pipe, whose size is unknown. */
function readBounded(file: string): Buffer {
  const buffer = Buffer.allocUnsafe(CONFIG_BYTES_MAX + 1)
  const descriptor = openSync(file, 'r')
  try {
    let size = 0
    while (size < buffer.length) {
      const count = readSync(descriptor, buffer, size, buffer.length - size, null)
      if (count === 0) return buffer.subarray(0, size)
      size += count
    }
    throw new Error(`it is larger than ${CONFIG_BYTES_MAX} bytes`)
  } finally {
    closeSync(descriptor)
  }
}
