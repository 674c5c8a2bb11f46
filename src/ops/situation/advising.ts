/** Runs a command that works from the operator's directory, and completes the advice of its failure. */
import { BrokerError } from '../../base/errors.ts'
import { withoutRevokedHosts } from '../deploy/revoked-advice.ts'
import { AdvisedError, failure, type Intent, StalledError } from './admit.ts'

/** A wrong input gets no advice: its message names what to correct. */
export async function advising<Result>(intent: Intent, run: () => Promise<Result>): Promise<Result> {
  try {
    return await run()
  } catch (error) {
    const advised = advisedErrorOf(intent, error)
    throw advised === undefined ? error : withoutRevokedHosts(intent, advised)
  }
}

function advisedErrorOf(intent: Intent, error: unknown): AdvisedError | undefined {
  if (error instanceof AdvisedError) return error
  if (error instanceof StalledError) return failure(intent, error, [error.situation])
  const isAtWork = error instanceof BrokerError && ['INCOMPLETE', 'TIMEOUT'].includes(error.code)
  return isAtWork ? failure(intent, error) : undefined
}
