/**
 * Reports the result of a start or a reload to the systemd unit, whose ExecStartPost and ExecReload wait for this file.
 * sd_notify would need a Unix datagram socket, which Node lacks, and cannot report a failed reload.
 */
import { writeFileSync } from 'node:fs'
import { messageOf } from '../base/errors.ts'
import type { Logger } from '../base/ports.ts'

/** The environment variable with the path of the file. */
export const RESULT_VARIABLE = 'DLEDGER_RESULT_FILE'

/** Writes the code with which the waiting command exits. Does nothing without the variable. */
export function reportResult(exitCode: number, logger: Logger): void {
  const path = process.env[RESULT_VARIABLE] ?? ''
  if (path === '') return
  try {
    writeFileSync(path, `${exitCode}\n`)
  } catch (error) {
    logger.warn({ error: messageOf(error) }, 'cannot report to the service manager')
  }
}
