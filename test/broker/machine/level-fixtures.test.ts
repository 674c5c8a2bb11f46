/**
 * The log and the rows of each format level from 17 on keep their meaning. `UPDATE_FORMATS=1` rewrites the fixture of the newest
 * level, until that level is released.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { gunzipSync, gzipSync } from 'node:zlib'
import { beforeAll, expect, test } from 'vitest'
import { LAST_RELEASE } from '../../../harness/releases.ts'
import { Prng } from '../../../src/base/prng.ts'
import { encodeCommand } from '../../../src/broker/machine/codec/command-encode.ts'
import { COMMANDS_BY_KIND } from '../../../src/broker/machine/command-table.ts'
import type { Command } from '../../../src/broker/machine/commands.ts'
import { NEWEST_LEVEL } from '../../../src/broker/machine/levels.ts'
import { AnyCommands } from './support/any-command.ts'
import { Harness, load } from './support/harness.ts'

const FIRST_FIXTURE_LEVEL = 17
const LEVELS = Array.from(
  { length: NEWEST_LEVEL - FIRST_FIXTURE_LEVEL + 1 },
  (_, at) => FIRST_FIXTURE_LEVEL + at,
)
const LOG_START = 4_096
const ENTRIES = 400
/** Further draws add only commands of the newest level. */
const DRAWS = 10_000
const HINT = 'if the level is not released, run this file with UPDATE_FORMATS=1'

/** Bytes are hexadecimal. */
interface Fixture {
  readonly digest: string
  /** The commands in the log, as `kind.version`. */
  readonly commands: readonly string[]
  readonly entries: readonly string[]
  readonly rows: readonly (readonly [key: string, value: string])[]
}

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')
const bytesOf = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, 'hex'))
const fileOf = (level: number): URL => new URL(`../../formats/level-${level}.json.gz`, import.meta.url)
const nameOf = (command: Command): string => encodeCommand(command).chunks[0].subarray(0, 2).join('.')

beforeAll(() => {
  if (process.env['UPDATE_FORMATS'] !== '1') return
  expect(NEWEST_LEVEL, 'the fixture of a released level never changes').toBeGreaterThan(LAST_RELEASE.level)
  writeFileSync(fileOf(NEWEST_LEVEL), gzipSync(JSON.stringify(newestFixture())))
}, 120_000)

test.each(LEVELS)(
  'the rows of level %i load, and its log, with each new command, gives the same digest',
  (level) => {
    const { digest, commands, entries, rows }: Fixture = JSON.parse(
      gunzipSync(readFileSync(fileOf(level))).toString(),
    )
    expect(
      commandsOf(level).filter((name) => !commands.includes(name)),
      HINT,
    ).toEqual([])
    const loaded = load(rows.map(([key, value]) => ({ key: bytesOf(key), value: bytesOf(value) })))
    expect([loaded.level, loaded.digests().applied.digest], HINT).toEqual([level, digest])
    const replayed = new Harness()
    replayed.skipTo(LOG_START)
    for (const entry of entries) replayed.applyData(bytesOf(entry))
    expect(replayed.digest, HINT).toBe(digest)
  },
)

/** The commands that a level adds, as `kind.version`. */
function commandsOf(level: number): string[] {
  return COMMANDS_BY_KIND.flatMap(
    (declared) =>
      declared?.versions.flatMap((one, at) => (one.level === level ? `${declared.kind}.${at + 1}` : [])) ??
      [],
  )
}

function newestFixture(): Fixture {
  const [harness, random] = [new Harness(), new Prng(NEWEST_LEVEL)]
  const source = new AnyCommands(random)
  const [added, names] = [commandsOf(NEWEST_LEVEL), new Set<string>()]
  harness.skipTo(LOG_START)
  harness.one({ type: 'activate', level: NEWEST_LEVEL })
  for (let draw = 0; draw < DRAWS; draw++) {
    const commands = source
      .next(harness.machine)
      .filter((one) => draw < ENTRIES || added.includes(nameOf(one)))
    if (commands.length === 0) continue
    source.learn(commands, harness.apply(commands, random.pick([0, 0, 500])))
    for (const command of commands) names.add(nameOf(command))
  }
  harness.drain()
  return {
    digest: harness.digest,
    commands: [...names],
    entries: harness.log.map(({ data }) => hex(data)),
    rows: Array.from(harness.table.values(), ({ key, value }) => [hex(key), hex(value)]),
  }
}
