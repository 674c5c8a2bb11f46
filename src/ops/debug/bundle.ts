/** The files of a debug bundle. */
import { PROGRAM_VERSION } from '../../observe/version.ts'
import { jsonText, type MemberReport } from './member-report.ts'

const DIRECTORY_LENGTH_MAX = 100
const NODE_VERSION = /^nodejs_version_info\{.*?\bversion="v([^"]+)"/m

/** The content of `manifest.json`. */
export interface Manifest {
  readonly time: string
  readonly cli: { readonly version: string; readonly node: string; readonly platform: string }
  readonly members: readonly ManifestMember[]
}

/** The fields from `group` to `node` are absent if the member did not report them. */
interface ManifestMember {
  readonly endpoint: string
  readonly directory: string
  readonly group: string | undefined
  readonly id: number | undefined
  readonly version: string | undefined
  readonly node: string | undefined
  /** The reason for each missing file, by its name. */
  readonly missing: Readonly<Record<string, string>>
}

export function manifestOf(reports: readonly MemberReport[], time: Date): Manifest {
  const { versions, platform, arch } = process
  return {
    time: time.toISOString(),
    cli: { version: PROGRAM_VERSION, node: versions.node, platform: `${platform}-${arch}` },
    members: reports.map(({ endpoint, status, files, missing }, index) => ({
      endpoint,
      directory: directoryOf(endpoint, index),
      group: status?.group,
      id: status?.id,
      version: status?.version,
      node: NODE_VERSION.exec(files.get('metrics.txt') ?? '')?.[1],
      missing: Object.fromEntries(missing),
    })),
  }
}

/** Contents by path. `status` is the output of that command. All paths start with the directory `bundleName(time)`. */
export function bundleFiles(
  status: { readonly text: string; readonly json: object },
  reports: readonly MemberReport[],
  time: Date,
): Map<string, string> {
  const files: (readonly [path: string, text: string])[] = [
    ['manifest.json', jsonText(manifestOf(reports, time))],
    ['status.txt', `${status.text}\n`],
    ['status.json', jsonText(status.json)],
    ...reports.flatMap((report, index) =>
      [...report.files].map(
        ([name, text]) => [`${directoryOf(report.endpoint, index)}/${name}`, text] as const,
      ),
    ),
  ]
  return new Map(files.map(([path, text]) => [`${bundleName(time)}/${path}`, text]))
}

/** For example `dledger-debug-20260131T120000Z`. */
export function bundleName(time: Date): string {
  return `dledger-debug-${time.toISOString().replaceAll(/[-:]|\.\d+/g, '')}`
}

/** An endpoint comes from the network, so it is made safe for a path. The number keeps shortened ones apart. */
function directoryOf(endpoint: string, index: number): string {
  return `${index + 1}-${endpoint.replaceAll(/[^\w.-]/g, '_')}`.slice(0, DIRECTORY_LENGTH_MAX)
}
