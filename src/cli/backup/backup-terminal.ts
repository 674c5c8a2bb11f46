/** Connects the backup procedures to this process's terminal and standard streams. */
import { once } from 'node:events'
import { progressFor } from '../output/progress.ts'
import { note } from '../output/terminal.ts'
import { type BackupIo, type BackupOutput, failed } from '../../ops/backup/backup-io.ts'
import { EXIT, UsageError } from '../../ops/exit-codes.ts'

export function backupTerminal(options: { readonly json?: true }): BackupIo {
  return {
    note,
    startProgress: () => progressFor(options),
    openStandardInput: () => process.stdin,
    openStandardOutput,
  }
}

/** Only the exit code tells a reader whether the output is whole. */
function openStandardOutput(): BackupOutput {
  if (process.stdout.isTTY) throw new UsageError('standard output is a terminal: redirect it, or give a file')
  // A reader that closes the pipe ends the process with this code.
  process.exitCode = EXIT.failed
  return {
    async write(chunk) {
      if (!process.stdout.write(chunk)) await once(process.stdout, 'drain')
    },
    async finish() {
      const error = await new Promise((resolve) => process.stdout.write('', resolve))
      if (error instanceof Error) failed('standard output', 'written')(error)
      process.exitCode = EXIT.ok
    },
  }
}
