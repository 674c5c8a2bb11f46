/** `doctor`: checks a member's host, or a running group, and says what to correct. */
import type { Command } from 'commander'
import { EXIT } from '../../ops/exit-codes.ts'
import { type CommonOptions, endpointsOf, withCommonOptions } from '../options/cli-options.ts'
import { indentFurtherLines } from '../output/control-characters.ts'
import { note, say } from '../output/terminal.ts'
import { locatePages } from '../../ops/program-path.ts'
import { type Finding, worstLevel, type Level } from '../../ops/doctor/finding.ts'
import { checkGroup } from '../../ops/doctor/group-checks.ts'
import { SYSTEM_PROBES } from '../../ops/doctor/probes.ts'
import { countText } from '../../ops/format.ts'
import { checkFile } from '../../ops/doctor/file-check.ts'

const EXAMPLES = `Examples:
  dledger-cli doctor -c member.yaml                  check this host, before or after the member starts
  dledger-cli doctor -e vm1:8081,vm2:8081,vm3:8081   check a running group

Exit codes: 0 no failure (warnings are possible), 1 at least one failure.
`

interface DoctorOptions extends CommonOptions {
  readonly config?: string
}

/** Adds the command. */
export function addDoctorCommand(program: Command): void {
  withCommonOptions(program.command('doctor'))
    .description(
      'check ports, names, peers, large frames, clocks, the disk, and the descriptor and memory limits',
    )
    .option('-c, --config <FILE>', 'configuration file of the member on this host')
    .addHelpText('before', EXAMPLES)
    .action(doctor)
}

async function doctor(options: DoctorOptions): Promise<void> {
  const { config, endpoints, json } = options
  const addresses =
    config === undefined || (endpoints ?? options.addresses) !== undefined
      ? endpointsOf(options).addresses
      : []
  const findings = [
    ...(config === undefined ? [] : await checkFile(config, SYSTEM_PROBES)),
    ...(await checkGroup(addresses, SYSTEM_PROBES)),
  ]
  const level = worstLevel(findings)
  process.exitCode = level === 'failure' ? EXIT.failed : EXIT.ok
  say(json === true ? JSON.stringify({ level, findings }) : locatePages(findingsText(findings)))
  if (config === undefined && json !== true)
    note('To check listen ports and fsync latency, run doctor -c FILE on each host.')
}

/** A line for each finding with its advice below it, then the totals. */
function findingsText(findings: readonly Finding[]): string {
  const lines = findings.flatMap(({ check, level, subject, message, advice }) => [
    `${level.padEnd(9)}${check.padEnd(13)}${subject}: ${message}`,
    ...(advice === '' ? [] : [`${' '.repeat(22)}-> ${advice}`]),
  ])
  const total = (level: Level): string =>
    countText(findings.filter((one) => one.level === level).length, level)
  return [
    ...lines.map(indentFurtherLines),
    '',
    `${countText(findings.length, 'check')}: ${total('failure')}, ${total('warning')}`,
  ].join('\n')
}
