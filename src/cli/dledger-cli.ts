/** The program `dledger-cli`: operates a running cluster. */
import { cliProgram } from './cli-program.ts'
import { runCli } from './run-cli.ts'

await runCli(cliProgram())
