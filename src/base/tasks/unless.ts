/** Expected failures of asynchronous work. */
import { BrokerError, type ErrorCode } from '../errors.ts'

/** The result of `work`, or `undefined` if it fails with one of `codes`. */
export async function unless<T>(codes: readonly ErrorCode[], work: Promise<T>): Promise<T | undefined> {
  try {
    return await work
  } catch (error) {
    if (error instanceof BrokerError && codes.includes(error.code)) return undefined
    throw error
  }
}
