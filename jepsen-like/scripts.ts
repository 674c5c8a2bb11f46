/** Runs the fault scripts (scripts/*), the same ones that a person runs by hand. */
import { execFile, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { projectFolder } from '../bench/children.ts'
import type { Member } from '../bench/cluster.ts'
import { splitEndpoint } from '../src/config/config.ts'

const SCRIPT_MS_MAX = 15_000

/** Ctrl-C may hit the script too: then it runs again. */
const HEAL_TRIES = 5

/** Runs one script over the nodes of `nodesFile`. Rejects with what it said when it fails. */
export function runScript(nodesFile: string, name: string, ...args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { env: environment(nodesFile), timeout: SCRIPT_MS_MAX }
    execFile(pathOf(name), [...args], options, (error, out, notes) => {
      if (error === null) resolve(out)
      else reject(new Error(`${name} ${args.join(' ')}: ${notes || error.message}`))
    })
  })
}

/** By what the scripts find a member without asking who is where: its address. */
export function hostOf({ clientAddress }: Pick<Member, 'clientAddress'>): string {
  return splitEndpoint(clientAddress)?.host ?? ''
}

/** Ends all faults of the scripts before it returns, for a process that ends. Says so when a host did not answer. */
export function healNow(nodesFile: string): void {
  for (let tried = 0; tried < HEAL_TRIES; tried++) {
    const options = { env: environment(nodesFile), timeout: SCRIPT_MS_MAX, stdio: 'inherit' } as const
    if (spawnSync(pathOf('heal'), [], options).status === 0) return
  }
  console.error(`the faults may still be there: DLEDGER_NODES=${nodesFile} jepsen-like/scripts/heal`)
}

function pathOf(name: string): string {
  return join(projectFolder(), 'jepsen-like', 'scripts', name)
}

function environment(nodesFile: string): NodeJS.ProcessEnv {
  return { ...process.env, DLEDGER_NODES: nodesFile }
}
