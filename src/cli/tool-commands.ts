/** The commands of `dledger` that are not servers. */
import type { Command } from 'commander'
import { addCertCommand } from './cert/cert-command.ts'
import { addDevCommand } from './dev/dev-command.ts'
import { addInitCommand } from './init/init-command.ts'

export function addToolCommands(program: Command): void {
  addDevCommand(program)
  addInitCommand(program)
  addCertCommand(program)
}
