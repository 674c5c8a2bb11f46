/** Sizes as a person writes them: 4096, 10GB, 512MiB. */
import { InvalidArgumentError } from 'commander'
import { parseSizeBytes } from '../../base/text/human-input.ts'

/** A commander parser for a size from 1 to `bytesMax` bytes. `maxText` is that limit for the error. */
export function sizeBytes(bytesMax: number, maxText: string): (text: string) => number {
  return (text) => {
    const bytes = parseSizeBytes(text) ?? Number(text)
    if (Number.isInteger(bytes) && bytes >= 1 && bytes <= bytesMax) return bytes
    throw new InvalidArgumentError(`give a size from 1 to ${maxText}, such as 4096, 64KiB or 1MB.`)
  }
}
