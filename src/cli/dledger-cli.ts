/** The program `dledger-cli`: operates a running cluster. */
import { cliProgram } from './cli-program.ts'
import { runCli } from './run-cli.ts'
import { failIfUnsettled } from './run-program.ts'

void failIfUnsettled(cliProgram(process.argv.slice(2)).then((program) => runCli(program, cliProgram)))
