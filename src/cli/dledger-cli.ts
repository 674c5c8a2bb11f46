/** The program `dledger-cli`: operates a running cluster. */
import { cliProgram } from './cli-program.ts'
import { runCli } from './run-cli.ts'

/** Node's exit code for a top-level `await` that never settles. The bundle is CommonJS, which has no such `await`. */
const UNSETTLED_CODE = 13

// `runCli` ends the process, so an empty event loop means that the command did not finish.
process.once('beforeExit', () => process.exit(process.exitCode || UNSETTLED_CODE))
void cliProgram(process.argv.slice(2)).then(runCli)
