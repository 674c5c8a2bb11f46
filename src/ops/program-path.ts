/**
 * Where the programs are, and the words with which this user runs them. This file is as far from the package root as
 * the bundled programs are.
 */
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { shellWord } from '../base/text/shell-word.ts'

/** The launcher of the `dledger` program. */
export const PROGRAM_PATH = fileURLToPath(new URL('../../bin/dledger.cjs', import.meta.url))

/** The directory of the partition scripts, which the package includes. */
export const PARTITION_SCRIPTS_PATH = fileURLToPath(new URL('../../jepsen-like/scripts', import.meta.url))

/** The directory of the manual, which the package includes. */
export const MANUAL_PATH = fileURLToPath(new URL('../../docs', import.meta.url))

/** The npm scripts of a checkout start here. An installed package has no such directory. */
const SCRIPTS_PATH = fileURLToPath(new URL('../../scripts', import.meta.url))

/** The words before a command of the CLI, for hints. `entry` is the script that Node was started with. */
export function cliCommand(entry: string | undefined = process.argv[1]): string {
  return isNpmScript(entry) ? 'npm run cli --' : installedCommand('dledger-cli', entry)
}

/** The words before a server command, such as `broker`, for hints. */
export function serverCommand(entry: string | undefined = process.argv[1]): string {
  return isNpmScript(entry) ? 'node bin/dledger.cjs' : installedCommand('dledger', entry)
}

/** The command that starts the development cluster with `flags`, for hints. */
export function devCommand(flags: string = '', entry: string | undefined = process.argv[1]): string {
  if (!isNpmScript(entry)) return `${serverCommand(entry)} dev ${flags}`.trimEnd()
  return flags === '' ? 'npm start' : `npm start -- ${flags}`
}

/** Rewrites the indented example lines of a help text, so that each starts with the words that this user types. */
export function localizeExamples(help: string, entry: string | undefined = process.argv[1]): string {
  const programs = help
    .replaceAll(/^ {2}(?:dledger-cli|npm run cli --) /gm, `  ${cliCommand(entry)} `)
    .replaceAll(/^ {2}node bin\/dledger\.cjs /gm, `  ${serverCommand(entry)} `)
  if (!isNpmScript(entry)) return programs.replaceAll(/^ {2}dledger /gm, `  ${serverCommand(entry)} `)
  // Both replacements have the same width, so the descriptions stay aligned.
  return programs
    .replaceAll(/^ {2}dledger dev(?= -)/gm, '  npm start --')
    .replaceAll(/^ {2}dledger dev /gm, '  npm start    ')
}

/** Gives each page of the manual that a text cites its path on this host. */
export function locatePages(text: string): string {
  return text.replaceAll(/(?<=^|[\s(])docs(?=\/[\w/-]+\.md)/g, () => MANUAL_PATH)
}

/** The programs of a project's dependency are not on the PATH of the user's shell. */
function installedCommand(name: string, entry: string = ''): string {
  const directory = dirname(entry)
  if (!directory.endsWith('/node_modules/.bin')) return name
  // Outside a project, `npx dledger-cli` would fetch whichever package has that name.
  return directory.includes('/_npx/') ? shellWord(`${directory}/${name}`) : `npx ${name}`
}

function isNpmScript(entry: string | undefined): boolean {
  return entry !== undefined && dirname(entry) === SCRIPTS_PATH
}
