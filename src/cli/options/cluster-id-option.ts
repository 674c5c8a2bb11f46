/** The value of `--cluster-id`. */
import { InvalidArgumentError } from 'commander'

/** Parses `--cluster-id`, which new members must be able to repeat under `join`. */
export function clusterIdOption(text: string): string {
  if (/^[A-Za-z0-9.@_-]{1,100}$/.test(text)) return text
  throw new InvalidArgumentError('give 1 to 100 letters, digits, ".", "@", "_" or "-".')
}
