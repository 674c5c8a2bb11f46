/** Runs the fault scripts (scripts/*), which an operator can also run by hand. */
import { execFile, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import type { Member } from '../harness/member.ts'
import { projectFolder } from '../harness/processes.ts'
import { splitEndpoint } from '../src/config/config.ts'

const SCRIPT_MS_MAX = 60_000

/** Ctrl-C may also kill the script, so it is retried. */
const HEAL_TRIES = 5

/** Runs one script on the nodes of `nodesFile`. Rejects with its error output if it fails. */
export function runScript(nodesFile: string, name: string, ...args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { env: environment(nodesFile), timeout: SCRIPT_MS_MAX }
    execFile(pathOf(name), [...args], options, (error, out, notes) => {
      if (error === null) resolve(out)
      else reject(new Error(`${name} ${args.join(' ')}: ${notes || error.message}`))
    })
  })
}

/** Whether every member's host has nftables. */
export function havePacketFilter(nodesFile: string): Promise<boolean> {
  return runScript(nodesFile, 'status', '--dropped').then(
    () => true,
    () => false,
  )
}

/** The member's host address, by which the scripts find it without querying the group. */
export function hostOf({ endpoint }: Pick<Member, 'endpoint'>): string {
  return splitEndpoint(endpoint)?.host ?? ''
}

/** Heals all script faults synchronously, for exit handlers. Prints a warning if it fails. */
export function healNow(nodesFile: string): void {
  for (let tried = 0; tried < HEAL_TRIES; tried++) {
    const options = { env: environment(nodesFile), timeout: SCRIPT_MS_MAX, stdio: 'inherit' } as const
    if (spawnSync(pathOf('heal'), [], options).status === 0) return
  }
  console.error(
    `the faults may remain until the hosts' timers expire: DLEDGER_NODES=${nodesFile} jepsen-like/scripts/heal`,
  )
}

function pathOf(name: string): string {
  return join(projectFolder(), 'jepsen-like', 'scripts', name)
}

function environment(nodesFile: string): NodeJS.ProcessEnv {
  return { ...process.env, DLEDGER_NODES: nodesFile }
}
