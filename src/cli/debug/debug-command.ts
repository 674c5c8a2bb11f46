/** `debug bundle`: saves what every reachable member knows about its own condition in one archive. */
import { writeFile } from 'node:fs/promises'
import { gzipSync } from 'node:zlib'
import type { Command } from 'commander'
import { judgeCluster } from '../../health/status/cluster/cluster-verdict.ts'
import type { GroupVerdict } from '../../health/status/status-facts.ts'
import { gather } from '../../health/status/status-gather.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { EXIT, UsageError } from '../../ops/exit-codes.ts'
import { countText } from '../../ops/format.ts'
import { type CommonOptions, endpointsOf, withCommonOptions } from '../options/cli-options.ts'
import { note, say, writeBytes } from '../output/terminal.ts'
import { cliCommand } from '../../ops/program-path.ts'
import { openStatusClient } from '../../ops/clients/status-client.ts'
import { onlyGroup } from '../status/status-command.ts'
import { bundleFiles, bundleName, manifestOf } from '../../ops/debug/bundle.ts'
import { memberReport, type MemberReport } from '../../ops/debug/member-report.ts'
import { tarArchive } from '../../ops/debug/tar.ts'
import { statusJson, statusText } from '../status/status-render.ts'

const EXAMPLES = `Examples:
  dledger-cli debug bundle                   write dledger-debug-TIME.tar.gz
  dledger-cli debug bundle - > case.tar.gz   write to standard output

The bundle has no secret keys, private keys or message content. It does name hosts, paths, topics and groups.
It needs no leader. Configuration and metrics need a super user.

Exit codes: 0 if any member answered, 1 if none did.
`

interface BundleOptions extends CommonOptions {
  readonly brokerGroup?: string
}

export function addDebugCommand(program: Command): void {
  const debug = program.command('debug').description('collect diagnostics')
  withCommonOptions(debug.command('bundle'))
    .description('save the status, configuration, metrics, events and versions of all members in one archive')
    .argument('[FILE]', 'the .tar.gz file to create; "-" is standard output')
    .addHelpText('before', EXAMPLES)
    .action(saveBundle)
}

async function saveBundle(given: string | undefined, options: BundleOptions): Promise<void> {
  const time = new Date()
  const file = given ?? `${bundleName(time)}.tar.gz`
  if (file === '-' && (process.stdout.isTTY || options.json === true)) {
    throw new UsageError('"-" writes the archive to standard output: redirect it, and leave out --json')
  }
  const groups = await judgedGroups(options)
  // The process at such an address is another member, possibly of another cluster.
  const members = groups.flatMap((group) => group.members).filter(({ occupant }) => occupant === undefined)
  const reports = await Promise.all(members.map(({ endpoint }) => memberReport(endpoint)))
  const status = { text: statusText(groups, (_verdict, text) => text), json: statusJson(groups) }
  await writeArchive(file, gzipSync(tarArchive(bundleFiles(status, reports, time), time)))

  for (const warning of reports.flatMap(gapsOf)) note(`warning: ${warning}`)
  const answered = reports.filter(({ files }) => files.size > 0).length
  if (options.json === true) say(JSON.stringify({ file, ...manifestOf(reports, time) }, undefined, 2))
  else if (file !== '-')
    say(`Wrote ${file} with the data of ${answered} of ${countText(reports.length, 'member')}.`)
  if (answered > 0) return
  note('error: no member answered, so the bundle holds only the errors')
  process.exitCode = EXIT.failed
}

async function judgedGroups(options: BundleOptions): Promise<readonly GroupVerdict[]> {
  using ask = openStatusClient()
  const all = judgeCluster(await gather(endpointsOf(options).addresses, ask), { cli: cliCommand() })
  return options.brokerGroup === undefined ? all : onlyGroup(options.brokerGroup, all)
}

async function writeArchive(file: string, archive: Buffer): Promise<void> {
  if (file === '-') return writeBytes(process.stdout, archive)
  try {
    await writeFile(file, archive, { flag: 'wx', mode: 0o600 })
  } catch (error) {
    throw new BrokerError('BAD_REQUEST', `the bundle cannot be written: ${messageOf(error)}`, {
      cause: error,
    })
  }
}

/** One sentence for each reason why files of the member are missing. */
function gapsOf({ endpoint, files, missing }: MemberReport): string[] {
  const reasons = new Set(missing.values())
  if (files.size === 0) return [`no data from ${endpoint}: ${[...reasons].join('; ')}`]
  return [...reasons].map((reason) => {
    const names = [...missing.keys()].filter((name) => missing.get(name) === reason)
    return `no ${names.sort().join(' or ')} from ${endpoint}: ${reason}`
  })
}
