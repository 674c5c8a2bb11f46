/** `doctor`: checks a member's host, or a running group, and says what to correct. */
import type { Command } from 'commander'
import { BrokerError } from '../../base/errors.ts'
import { loadBrokerConfig } from '../../config/config-file.ts'
import { detectMemoryLimit } from '../../store/memory-limit.ts'
import { defaultMemberTls } from '../../ops/clients/connections.ts'
import { EXIT } from '../../ops/exit-codes.ts'
import { type CommonOptions, endpointsOf, withCommonOptions } from '../options/cli-options.ts'
import { note, say } from '../output/terminal.ts'
import { locatePages } from '../../ops/program-path.ts'
import { about, type Finding, findingsText, worstLevel } from '../../ops/doctor/finding.ts'
import { checkGroup } from '../../ops/doctor/group-checks.ts'
import { checkHost } from '../../ops/doctor/host-checks.ts'
import { SYSTEM_PROBES } from '../../ops/doctor/probes.ts'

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
    .description('check ports, names, peers, clocks, the disk, and the descriptor and memory limits')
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
    ...(config === undefined ? [] : await checkFile(config)),
    ...(await checkGroup(addresses, SYSTEM_PROBES)),
  ]
  const level = worstLevel(findings)
  process.exitCode = level === 'failure' ? EXIT.failed : EXIT.ok
  say(json === true ? JSON.stringify({ level, findings }) : locatePages(findingsText(findings)))
  if (config === undefined && json !== true)
    note('To check listen ports and fsync latency, run doctor -c FILE on each host.')
}

async function checkFile(file: string): Promise<Finding[]> {
  const finding = about('config', file)
  try {
    const config = loadBrokerConfig(file, detectMemoryLimit())
    const { mode = 'optional', ca, cert, key } = config.tls ?? {}
    if (mode !== 'optional')
      defaultMemberTls({ caPath: ca, ...(mode === 'mutual' ? { certPath: cert, keyPath: key } : {}) })
    return [finding.ok(`member ${config.id} of ${config.group}`), ...(await checkHost(config, SYSTEM_PROBES))]
  } catch (error) {
    if (!(error instanceof BrokerError) || error.code !== 'CONFIG_INVALID') throw error
    return [finding.failure(error.message, 'correct the file; the other checks depend on it')]
  }
}
