/** Connects the procedures of `ops` to this process's terminal. */
import type { Operator } from '../ops/operator.ts'
import { isConfirmed } from './input/confirmation.ts'
import { progressFor } from './output/progress.ts'
import { note, say } from './output/terminal.ts'

/** With `--json`, standard output has only the result, so the steps go to standard error. */
export function terminalOperator(options: { readonly json?: true }): Operator {
  return {
    report: options.json === true ? note : say,
    note,
    startProgress: () => progressFor(options),
    get isInteractive(): boolean {
      return process.stdin.isTTY
    },
    confirm: (question) => isConfirmed(question, process.stdin, process.stderr),
  }
}
