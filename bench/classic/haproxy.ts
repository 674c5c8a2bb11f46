/** A real HAProxy in front of the members, with the configuration that the manual gives. */
import { type ChildProcess, spawn } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { runTool } from '../../harness/java.ts'
import { projectFolder, track } from '../../harness/processes.ts'

/** The page whose `haproxy` code block is run. */
export const MANUAL_PAGE: string = join(projectFolder(), 'docs', 'operating', 'classic-failover.md')

/** Checks the configuration, and starts HAProxy on `address`. */
export async function startHaproxy(
  address: string,
  members: readonly string[],
  folder: string,
): Promise<ChildProcess> {
  const file = join(folder, 'haproxy.cfg')
  writeFileSync(file, haproxyConfig(readFileSync(MANUAL_PAGE, 'utf8'), address, members))
  await runTool('haproxy', ['-c', '-f', file])
  return track(spawn('haproxy', ['-db', '-q', '-f', file], { stdio: ['ignore', 'ignore', 'inherit'] }))
}

/** The page's configuration with only its addresses replaced. Of its `bind` lines, the first is kept. */
export function haproxyConfig(page: string, address: string, members: readonly string[]): string {
  const block = /```haproxy\n(.*?)```/s.exec(page)?.[1] ?? ''
  let [binds, servers] = [0, 0]
  const config = block
    .replaceAll(/^( *bind )\S+(.*\n)/gm, (_, key: string, rest: string) =>
      binds++ === 0 ? key + address + rest : '',
    )
    .replaceAll(/^( *server \S+ )\S+/gm, (_, key: string) => `${key}${members[servers++]}`)
  if (binds === 0 || servers !== members.length) {
    throw new Error(
      `the manual has no haproxy code block with a bind line and ${members.length} server lines`,
    )
  }
  return config
}
