/** The options that the benches of whole processes share, and the folder that they work in. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'

export interface BenchOptions {
  /** Measured seconds of each run. */
  readonly seconds: number
  /** Seconds of load before measuring. */
  readonly warm: number
  /** How often each subject is measured, or how often the leader is killed. */
  readonly rounds: number
  /** Data, configuration and logs of the brokers. On the disk that is to be measured. */
  readonly folder: string
  /** The directory of a build to compare with, and the commit to build there first. Empty if not given. */
  readonly baseline: string
  readonly commit: string
  /** The rows of a comparison to measure; all of them if not given. */
  readonly rows: readonly string[] | undefined
  /** The `nats-server` executable. Empty if not given. */
  readonly nats: string
  /** The file in which to enter the figures. Empty if not given. */
  readonly out: string
}

/**
 * Reads the options, gives `run` a folder of its own and removes it after, unless `--folder` named one or
 * the bench failed: then its logs may tell why.
 */
export async function withOptions(
  defaults: { readonly seconds: number; readonly rounds: number; readonly warm?: number },
  run: (options: BenchOptions) => Promise<void>,
): Promise<void> {
  const { values } = parseArgs({
    options: {
      seconds: { type: 'string', default: String(defaults.seconds) },
      rounds: { type: 'string', default: String(defaults.rounds) },
      warm: { type: 'string', default: String(defaults.warm ?? 2) },
      folder: { type: 'string' },
      baseline: { type: 'string', default: '' },
      commit: { type: 'string', default: '' },
      rows: { type: 'string' },
      nats: { type: 'string', default: '' },
      out: { type: 'string', default: '' },
    },
  })
  const folder = mkdtempSync(join(values.folder ?? tmpdir(), 'dledger-bench-'))
  await run({
    seconds: positive('seconds', values.seconds),
    warm: positive('warm', values.warm),
    rounds: positive('rounds', values.rounds),
    folder,
    baseline: values.baseline,
    commit: values.commit,
    rows: values.rows?.split(','),
    nats: values.nats,
    out: values.out,
  })
  if (values.folder === undefined) rmSync(folder, { recursive: true, force: true })
  else console.log(`data and logs: ${folder}`)
}

/** The rows that the option names, or all of them. */
export function selectRows<Row extends { readonly name: string }>(
  rows: readonly Row[],
  names: BenchOptions['rows'],
  option = 'rows',
): Row[] {
  const known = rows.map(({ name }) => name)
  return (names ?? known).map((name) => {
    const row = rows[known.indexOf(name)]
    if (row === undefined) throw new Error(`--${option} takes ${known.join(',')}, not ${name}`)
    return row
  })
}

/** The value of `--name` as a number. Throws unless it is above 0. */
export function positive(name: string, text: string): number {
  const value = Number(text)
  if (!(value > 0)) throw new Error(`--${name} is a number above 0, not ${text}`)
  return value
}
