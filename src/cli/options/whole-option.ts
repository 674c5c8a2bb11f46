/** Options that take whole numbers. */
import { InvalidArgumentError } from 'commander'

/** A commander parser for a whole number in a range. */
export function whole(from: number, to: number): (text: string) => number {
  return (text) => {
    const value = Number(text)
    if (Number.isInteger(value) && value >= from && value <= to) return value
    const hint = /:\d+$/.test(text) ? ' For name servers, use --namesrv.' : ''
    throw new InvalidArgumentError(`give a whole number from ${from} to ${to}.${hint}`)
  }
}
