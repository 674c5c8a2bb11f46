/** The CLI of the last release, as a script uses it: exit codes and `--json` fields must survive the members' upgrade. */
import { join } from 'node:path'
import { expect, vi } from 'vitest'
import { runCli, tryCli } from '../../../harness/clients/cli.ts'
import { programOf } from '../../../harness/processes.ts'
import { LAST_RELEASE } from '../../../harness/releases.ts'
import { SLOW_WAIT } from '../../../harness/wait.ts'
import { releaseBuild } from '../../../jepsen-like/builds/build.ts'
import type { AgingGroup } from '../integration/storage/aging-group.ts'

interface Command {
  /** NAME is different in each pass. */
  readonly line: string
  /** Default: 0. */
  readonly code?: number
  /** A part of the output. The CLI prints defaults for fields that a member omits, so names alone prove too little. */
  readonly shows?: string
}

const COMMANDS: readonly Command[] = [
  { line: 'member list', shows: '127.0.0.1' },
  { line: 'topic create NAME --queues 1' },
  { line: 'group create NAME --from earliest' },
  { line: 'subscription create NAME NAME --from earliest', shows: 'NAME' },
  { line: 'produce NAME hello --key order-17' },
  { line: 'subscription list --topic NAME', shows: 'NAME' },
  { line: 'subscription describe NAME NAME', shows: '"backlog":1' },
  { line: 'consume NAME --group NAME --number 1', shows: 'hello' },
  { line: 'group describe NAME', shows: '"acknowledged":1' },
  { line: 'topic update NAME --queues 2' },
  { line: 'topic list', shows: 'NAME' },
  { line: 'topic describe NAME', shows: '"nextOffset":1' },
  { line: 'message query NAME --key order-17', shows: 'hello' },
  { line: 'trace --topic NAME --queue 0 --offset 0', shows: 'NAME' },
  { line: 'group reset NAME --topic NAME --earliest' },
  { line: 'group describe NAME', shows: '"lag":1' },
  { line: 'group why NAME', shows: 'NAME' },
  { line: 'topic purge NAME --yes', shows: '"messages":1' },
  { line: 'subscription delete NAME NAME --yes' },
  { line: 'subscription describe NAME NAME', code: 1, shows: 'NAME' },
  { line: 'group delete NAME' },
  { line: 'topic delete NAME' },
  { line: 'topic describe absent', code: 1, shows: 'absent' },
  { line: 'ledger create NAME' },
  { line: 'ledger append NAME hello' },
  { line: 'ledger read NAME', shows: '"index":1' },
  { line: 'ledger update NAME --entries 1234 --yes' },
  { line: 'ledger status NAME', shows: '1234' },
  { line: 'user create NAME-admin --super' },
  { line: 'user create NAME', shows: 'NAME' },
  { line: 'acl set NAME Topic:NAME --actions Pub' },
  { line: 'quota set user NAME --messages 100' },
  { line: 'config get', shows: 'retention.hours' },
  { line: 'mqtt session show lamp', shows: 'commands/+' },
  { line: 'amqp subscription list', shows: 'news' },
  { line: 'site status --wait', shows: 'west' },
  { line: 'member transfer' },
]

/** A member reports this field only after two minutes of uptime, so any restart removes it. */
const FORECAST = 'diskForecast'

export class ReleasedCli {
  readonly #aging: AgingGroup
  /** The fields of each command's first output, which members of the release gave. */
  readonly #releasedFields = new Map<string, readonly string[]>()

  constructor(aging: AgingGroup) {
    this.#aging = aging
  }

  async checkCommands(name: string): Promise<void> {
    const { leader } = this.#aging
    for (const command of COMMANDS) await this.#check(command, name)
    // The last command has moved the leadership.
    await this.#aging.lead(leader)
  }

  /** Waits for the verdict, because a member can lag for a moment. */
  async checkStatus(): Promise<void> {
    await vi.waitFor(() => this.#check({ line: 'status', shows: '"healthy"' }, ''), SLOW_WAIT)
  }

  /** The release saves a group of the newest level, and this build restores the file. */
  async checkBackup(): Promise<void> {
    const file = join(this.#aging.group.folder, 'released.dls')
    const { code, stderr } = await this.#run(['snapshot', 'save', file])
    expect(code, stderr).toBe(0)
    await runCli(['snapshot', 'verify', file])
  }

  #run(args: readonly string[]): ReturnType<typeof tryCli> {
    const program = programOf(releaseBuild(LAST_RELEASE.commit))
    return tryCli([...args, '--json', '-e', this.#aging.leader.endpoint], { program })
  }

  async #check({ line, code = 0, shows = '' }: Command, name: string): Promise<void> {
    const fill = (text: string): string => text.replace('NAME', name)
    const result = await this.#run(line.split(' ').map(fill))
    expect(result.code, `${line}: ${result.stderr}${result.stdout}`).toBe(code)
    const output: unknown = code !== 0 && result.stdout === '' ? result.stderr : JSON.parse(result.stdout)
    expect(JSON.stringify(output), line).toContain(fill(shows))
    const key = `${line} ${code} ${shows}`
    const fields = new Set(fieldsOf(output))
    const released = this.#releasedFields.get(key) ?? [...fields].filter((field) => !field.includes(FORECAST))
    this.#releasedFields.set(key, released)
    expect(
      released.filter((field) => !fields.has(field)),
      `the fields that ${line} has lost`,
    ).toEqual([])
  }
}

/** The path of every field, such as `.queues[].nextOffset`. */
function fieldsOf(value: unknown, path = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => fieldsOf(item, `${path}[]`))
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([key, item]) => [
    `${path}.${key}`,
    ...fieldsOf(item, `${path}.${key}`),
  ])
}
