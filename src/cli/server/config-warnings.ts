/** Shows the warnings about a configuration. */
import type { Logger } from '../../base/ports.ts'
import { note } from '../output/terminal.ts'

/** Writes them to standard error, so that standard output stays valid YAML. */
export function printWarnings(warnings: readonly string[]): void {
  for (const warning of warnings) note(`warning: ${warning}`)
}

/** Logs them at startup. If the log is a file, they are also printed for the person who starts the server. */
export function logWarnings(warnings: readonly string[], logger: Logger, logFile: string | undefined): void {
  for (const warning of warnings) logger.warn({ warning }, 'configuration warning')
  if (logFile !== undefined) printWarnings(warnings)
}
