/**
 * Takes one step of a sequence, and checks the invariants after it. A step is events and at most one command, separated by
 * semicolons: `in conf add g1; deploy conf; killed before b: stop`.
 */
import { rootOf } from '../../../src/dledger/membership/cluster-lineage.ts'
import { RECORD_FILE } from '../../../src/ops/record/deployment-record.ts'
import { type Outcome, parseCommand, runCommand } from './commands.ts'
import { directory, happen } from './events.ts'
import { checkSafety, checkSuccess } from './invariants.ts'
import { dataIn, send } from './messages.ts'
import type { Interruption } from './session.ts'
import { runAtSite } from './sites/decisions.ts'
import type { Workstation } from './workstation.ts'
import type { World } from './world.ts'
import { withRefusals } from './refusals.ts'

/** The time between two steps, by which a later failover has a later epoch. */
const STEP_MS = 60_000

export function interrupted(step: string, { kind, before }: Interruption): string {
  return `${step}; ${kind} before ${before}`
}

/** Resolves with the outcome of the step's command, if it has one. Throws `Violation`. */
export async function takeStep(
  world: World,
  workstation: Workstation,
  step: string,
): Promise<Outcome | undefined> {
  const [, text = step, kind, before = ''] =
    /^(.*); (killed|power cut|link cut) before (.*)$/.exec(step) ?? []
  const interruption = kind === undefined ? undefined : ({ kind, before } as Interruption)
  let outcome: Outcome | undefined
  let hasEvents = false
  world.nowMs += STEP_MS
  if (interruption !== undefined && world.sites !== undefined) world.sites.isDisturbed = true
  for (const sentence of text.split('; ')) {
    if (happen(world, sentence)) hasEvents ||= !sentence.startsWith('in ')
    else
      outcome = await withRefusals(world, sentence, (line) =>
        runAndRecord(world, workstation, line, interruption),
      )
  }
  if (outcome?.status === 'done' && !outcome.points.includes(before)) checkSuccess(world, outcome)
  checkSafety(world)
  // A refusal leaves the world as it is, so that a search does not continue from it.
  if (hasEvents || outcome?.points.length !== 0) send(world)
  return outcome
}

/** Notes which clusters the operator has given up with this command, and which hosts it has warned of. */
async function runAndRecord(
  world: World,
  workstation: Workstation,
  line: string,
  interruption: Interruption | undefined,
): Promise<Outcome> {
  const command = parseCommand(line)
  if (world.sites !== undefined)
    return runAtSite(world, world.sites, command, () => runCommand(world, workstation, command, interruption))
  const { owner, files } = directory(world, command.directory)
  // Without the other site, only the directory's record can tell a deploy of a restore there.
  const canKnowOfRestore =
    command.flags['without-site'] === undefined ||
    /"replacedClusterIds": \[\s*"/.test(files[RECORD_FILE] ?? '')
  const present = dataIn(world)
    .filter((data) => data.owner === owner && data.group === (command.flags['broker-group'] ?? data.group))
    .map(({ clusterId }) => clusterId)
  const outcome = await runCommand(world, workstation, command, interruption)
  const { output, points } = outcome
  if (command.verb === 'deploy' && outcome.status === 'done' && canKnowOfRestore)
    withdrawWarnings(world, output)
  if (points.length === 0) return outcome
  if (command.verb === 'restore' && !output.includes('Continuing an unfinished restore'))
    world.abandoned.push(...new Set(present.map(rootOf).filter((id) => !world.abandoned.includes(id))))
  const clusterIds = [...new Set(present)]
  // The warning is part of the plan. If the restore ends before it has recorded that plan, the old cluster is still the only one.
  const isRecorded = points.some((one) => one.includes('write the record') && one !== interruption?.before)
  const plan = isRecorded ? output : ''
  for (const [, hosts = '', script] of plan.matchAll(
    /also had members on (.*?)\. If those hosts return.*?"(.*?)"/g,
  ))
    world.warnings.push({
      clusterIds: clusterIds.filter((id) => world.abandoned.includes(rootOf(id))),
      hosts: hosts.split(', '),
      script,
    })
  const cutOff = Object.values(world.hosts).flatMap((host) => (host.isCutOff ? host.name : []))
  if (output.includes('Keep clients away from the other site'))
    world.warnings.push({ clusterIds, hosts: cutOff, script: undefined })
  return outcome
}

/** A restore's warning is void once a deploy has put the old cluster back into service, which its plan shows. */
function withdrawWarnings(world: World, output: string): void {
  const [, deployed = ''] = /^Plan for cluster (.*)/m.exec(output) ?? []
  world.warnings = world.warnings.filter(
    ({ script, clusterIds }) => script === undefined || !clusterIds.some((id) => deployed.includes(id)),
  )
}
