/** Tells the operator after Ctrl-C that a repeat continues the command. */
import { note } from '../output/terminal.ts'

export async function withRepeatAdvice(run: () => Promise<void>): Promise<void> {
  process.once('SIGINT', exitInterrupted)
  await run().finally(() => process.off('SIGINT', exitInterrupted))
}

/** Raises the signal again, so that a calling shell stops too. */
function exitInterrupted(): void {
  note('Interrupted. Repeat the command to continue.')
  process.kill(process.pid, 'SIGINT')
}
