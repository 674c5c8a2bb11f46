/** The super user of `dev --auth`. Its file is both the members' `auth.firstUserFile` and a profile for the CLI. */
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { readCredentialsFile } from '../../config/credentials-file.ts'
import type { Credentials } from '../../rpc/client-security.ts'
import { UsageError } from '../exit-codes.ts'
import { USER_FILE } from './dev-plan.ts'

/** Covers storing the first user and applying it on every member. */
const FIRST_START_MS_MAX = 30_000
/** A restarted member can refuse valid credentials until it has replayed its log. */
const RESTART_MS_MAX = 5_000
const RETRY_MS = 100

/** The credentials from the environment or, without them, those of the last start. Throws `UsageError` if there are neither. */
export function chooseUser(directory: string, given: Credentials | undefined): Credentials {
  if (given !== undefined) return given
  const file = join(directory, USER_FILE)
  if (existsSync(file)) return readCredentialsFile(file)
  throw new UsageError('--auth needs a first super user: set DLEDGER_ACCESS_KEY and DLEDGER_SECRET_KEY')
}

/** Writes the file, readable only by its owner. */
export function writeUser(directory: string, { accessKey, secretKey }: Credentials): void {
  const file = join(directory, USER_FILE)
  rmSync(file, { force: true })
  writeFileSync(file, stringify({ accessKey, secretKey }), { mode: 0o600, flag: 'wx' })
}

/**
 * Resolves when `call` succeeds at every address. Throws `BrokerError` CONFIG_INVALID if a member keeps refusing it.
 * `hasUsers`: an earlier start has stored the first user.
 */
export async function awaitUser(
  addresses: readonly string[],
  call: (address: string) => Promise<unknown>,
  hasUsers: boolean,
  clock: Pick<Clock, 'mono' | 'sleep'>,
  signal: AbortSignal,
): Promise<void> {
  const startMs = clock.mono()
  for (const address of addresses) {
    for (;;) {
      const error = await call(address).then(
        () => undefined,
        (thrown: unknown) => thrown,
      )
      if (error === undefined) break
      if (!(error instanceof BrokerError)) throw error
      const isRefused = error.code === 'FORBIDDEN'
      if (clock.mono() - startMs > (isRefused && hasUsers ? RESTART_MS_MAX : FIRST_START_MS_MAX)) {
        throw isRefused ? refusal(error) : error
      }
      await clock.sleep(RETRY_MS, signal)
    }
  }
}

function refusal(cause: BrokerError): BrokerError {
  const message =
    'the cluster refuses these credentials. It stores its first super user only once: set DLEDGER_ACCESS_KEY and ' +
    'DLEDGER_SECRET_KEY to one of its super users, start without --auth to change them, or delete all data with --reset'
  return new BrokerError('CONFIG_INVALID', message, { cause })
}
