/** Presses Tab in real shells that have loaded the completion script. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { cliProgram } from '../../../src/cli/cli-program.ts'
import { allNodes, commandTree } from '../../../src/cli/completion/command-tree.ts'
import { type Shell, SHELL_SCRIPTS } from '../../../src/cli/completion/shell-scripts.ts'

const TREE = commandTree(await cliProgram())
const SHELL_MS_MAX = 100_000

/** The arguments before Tab, and after it. The working directory has the file `operator.yaml`. */
export const COMPLETIONS: Readonly<Record<string, string>> = {
  snap: 'snapshot',
  'topic crea': 'topic create',
  'debug bun': 'debug bundle',
  'completion z': 'completion zsh',
  'status --wai': 'status --wait',
  'status --wait hea': 'status --wait healthy',
  'status --wait=deg': 'status --wait=degraded',
  'status -e vm1:8081 --jso': 'status -e vm1:8081 --json',
  'user get ann --jso': 'user get ann --json',
  'produce status --propert': 'produce status --property',
  '--profile status topic crea': '--profile status topic create',
  'status --profile oper': 'status --profile operator.yaml',
  'snapshot inspect oper': 'snapshot inspect operator.yaml',
  'topic create oper': 'topic create oper',
  'produce orders --tag oper': 'produce orders --tag oper',
  'topic list --wai': 'topic list --wai',
  ...Object.fromEntries(
    allNodes(TREE).map(({ path }) => [[...path, '--hel'].join(' '), [...path, '--help'].join(' ')]),
  ),
}

/** Returns each key of `COMPLETIONS` with what Tab makes of it. zsh loads the script from `fpath` if `autoload` is set. */
export function completeAll(shell: Shell, autoload = false): Record<string, string | undefined> {
  const home = mkdtempSync(join(tmpdir(), 'dledger-completion-'))
  onTestFinished(() => rmSync(home, { recursive: true }))
  writeFileSync(join(home, 'operator.yaml'), '')
  writeFileSync(join(home, '_dledger-cli'), SHELL_SCRIPTS[shell](TREE))
  const run = (program: string, args: readonly string[], input = ''): string => {
    const env = { PATH: process.env['PATH'], HOME: home, TERM: 'dumb', INPUTRC: '/dev/null', LANG: 'C.UTF-8' }
    // Without a controlling terminal, an interactive shell leaves the one that runs the tests alone.
    const options = { cwd: home, env, input, encoding: 'utf8', timeout: SHELL_MS_MAX } as const
    const { error, status, stdout, stderr } = spawnSync('setsid', ['--wait', program, ...args], options)
    if (status !== 0) throw new Error(`${program} failed: ${stdout}${stderr}`, { cause: error })
    return stdout
  }
  const typed = Object.keys(COMPLETIONS)
  const keys = typed.map((line) => `dledger-cli ${line}\t\n`).join('')
  const report = 'dledger-cli() { echo "completed: $*"; }'
  const sessions = {
    bash: () => run('bash', ['--norc', '-i'], `source ./_dledger-cli; ${report}\n${keys}`),
    zsh: () => {
      const load = autoload ? 'fpath+=($PWD); compinit -u -D' : 'compinit -u -D; source ./_dledger-cli'
      writeFileSync(join(home, '.zshrc'), `autoload compinit; ${load}; ${report}; PS1='ready> '`)
      return run('zsh', ['-f', '-c', ZSH_DRIVER], keys)
    },
    fish: () => run('fish', ['--no-config', '-c', FISH_DRIVER, '--', ...typed]),
  }
  const lines = [...sessions[shell]().matchAll(/completed: (.*?)\s*$/gm)].map(([, line]) => line)
  return Object.fromEntries(typed.map((line, index) => [line, lines[index]?.replace(/=$/, '')]))
}

/** The line editor of zsh needs a terminal. Each line is typed after the prompt has appeared. */
const ZSH_DRIVER = `
zmodload zsh/zpty
zpty shell zsh -d -i
zpty -r shell output '*ready> '
while IFS= read -r line; do
  zpty -w shell $line
  zpty -r shell output '*completed: *ready> '
  print -r -- $output
done`

/** `complete -C` lists the candidates, also inexact ones. One that extends the last word replaces it. */
const FISH_DRIVER = `
function dledger-cli; end
source ./_dledger-cli
for line in $argv
  set words (string split -- ' ' $line)
  set found (complete -C "dledger-cli $line" | string split -f1 -- \\t | string match -- "$words[-1]*")
  set -q found[1]; and set words[-1] (string join -- , $found)
  echo "completed: $words"
end`
