/** Joins the broker groups of the development cluster with the command that an operator would run. */
import { execFile } from 'node:child_process'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { BrokerError, messageOf } from '../../base/errors.ts'
import type { Credentials } from '../../rpc/client-security.ts'
import { PROGRAM_PATH } from '../program-path.ts'

const CLI_PATH = join(dirname(PROGRAM_PATH), 'dledger-cli.cjs')
/** A new group needs a moment to reach the format level of a cluster. */
const RETRY_MS_MAX = 60_000
const RETRY_MS = 250

/** Runs a repeatable `dledger-cli` command until it succeeds. Throws `BrokerError` with its last error output. */
export async function runUntilDone(
  args: readonly string[],
  user: Credentials | undefined,
  signal: AbortSignal,
): Promise<void> {
  // The user's profile and TLS settings may be meant for another cluster.
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('DLEDGER_'))
  const env = {
    ...Object.fromEntries(inherited),
    ...(user && { DLEDGER_ACCESS_KEY: user.accessKey, DLEDGER_SECRET_KEY: user.secretKey }),
  }
  const untilMs = performance.now() + RETRY_MS_MAX
  for (;;) {
    try {
      await promisify(execFile)(process.execPath, [CLI_PATH, ...args], { env, signal })
      return
    } catch (cause) {
      if (signal.aborted || performance.now() > untilMs)
        throw new BrokerError('CLOSED', messageOf(cause), { cause })
    }
    await sleep(RETRY_MS)
  }
}
