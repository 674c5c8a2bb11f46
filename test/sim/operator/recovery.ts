/** Follows the printed advice from a state until a plain deploy succeeds with every host back. */
import { adviceAfter, powerUps } from './advice.ts'
import type { Outcome } from './commands.ts'
import { isInformed } from './informed.ts'
import { checkHealth } from './invariants.ts'
import type { Sequence } from './sequence.ts'
import { nextSiteStep } from './sites/advice.ts'
import { siteFingerprintOf } from './sites/fingerprint.ts'
import { fingerprintOf, Violation, type World } from './world.ts'

/** The commands that an operator may need to reach health. */
const COMMANDS_MAX = 12
/** Advice that the model cannot follow, which ends the recovery without a verdict. */
const UNMODELLED =
  /member recover -c|majority is permanently lost|add --allow-minority|no host has a record .* "Changing addresses"/

/** `healed` has the states from which an earlier recovery has succeeded, and gets those of this one. Throws `Violation`. */
export async function recover(sequence: Sequence, healed: Set<string>): Promise<void> {
  const { world } = sequence
  const visited: string[] = []
  const [next, stateOf] = world.sites ? [nextSiteStep, siteFingerprintOf] : [nextStep, fingerprintOf]
  for (let step = await next(sequence); step !== undefined; step = await next(sequence)) {
    const state = `${stateOf(world)} ${step}`
    if (healed.has(state)) break
    if (visited.includes(state)) throw new Violation('the advice leads in a circle')
    if (visited.push(state) > COMMANDS_MAX)
      throw new Violation(`the advice does not end within ${COMMANDS_MAX} commands`)
    await sequence.take(step)
  }
  for (const state of visited) healed.add(state)
}

/** `undefined` once the deployment is healthy. */
function nextStep({ world, outcome, directory, steps }: Sequence): string | undefined {
  const other = directory === 'conf' ? 'copy' : 'conf'
  const deploy = `deploy ${isInformed(world, directory) || !isInformed(world, other) ? directory : other}`
  if (outcome === undefined || outcome.command.verb === 'recover') return deploy
  const { command, status } = outcome
  // A refusal ends with its step, as if the operator had corrected the access.
  if (status === 'killed' || (status === 'failed' && steps.at(-1)?.includes(' while '))) return command.line
  if (status === 'done') return afterSuccess(world, outcome, deploy)
  // The note of an unfinished restore explains why a failover finds the wrong data.
  const [, options] = /note: the restore with (.*) was begun/.exec(outcome.output) ?? []
  if (command.verb === 'failover' && options !== undefined) return `restore ${command.directory} ${options}`
  // An operator whom a message gives no way on abandons the command, and sees what a plain deploy says.
  const advised = adviceAfter(world, outcome)
  if (advised === undefined && UNMODELLED.test(outcome.error)) return undefined
  const step = advised ?? (command.line === deploy ? undefined : deploy)
  if (step === undefined) throw new Violation('deploy fails, and its message gives no advice that applies')
  return step
}

/** The commands end with "run site return when the other site is back", and "deploy again when the host is back". */
function afterSuccess(world: World, { command }: Outcome, deploy: string): string | undefined {
  const repairs = powerUps(world)
  if (command.line !== deploy || repairs.length > 0)
    return [...repairs, command.verb === 'failover' ? `return ${command.directory}` : deploy].join('; ')
  checkHealth(world)
  return undefined
}
