/**
 * Refuses `npm run SCRIPT --flag`, because npm keeps every flag that does not follow `--`.
 *
 * The environment is a poor witness: npm exports its flags, its .npmrc files and inherited settings alike, and drops
 * `-e HOST` without a trace. Only npm's log of the current run has the command line.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'

const USAGE_CODE = 64
/** The log of an npm that was killed looks unfinished too, so an older one is ignored. */
const LOG_AGE_MS_MAX = 60_000

/** The flags that are meant for npm, wherever they stand. npm has expanded `-s` to `--loglevel silent`. */
const NPM_VALUE_FLAG =
  /^--(?:loglevel|prefix|cache|userconfig|globalconfig|registry|logs-dir|logs-max|script-shell|node-options|workspace|omit|include)$/
const NPM_SWITCH =
  /^--(?:no-)?(?:if-present|ignore-scripts|foreground-scripts|color|progress|timing|audit|fund|update-notifier|offline|prefer-offline|production|unsafe-perm|workspaces|include-workspace-root)$/

/** The short flags of the programs, by what npm expands them to. */
const SHORT_FLAGS = {
  '--before': '-e',
  '--enjoy-by': '-e',
  '--global': '-g',
  '--no-yes': '-n',
  '--call': '-c',
}

/** Without a log, the flags that change a result and that no ordinary npm configuration sets. */
const TELLTALE_FLAGS = ['type', 'queues', 'message-group', 'endpoints', 'namesrv', 'nodes', 'ephemeral']

/** Exits if npm has kept a flag of `script`. `typed` is the command that runs the script. */
export function refuseLostFlags(script, typed) {
  if (process.env.npm_lifecycle_event !== script) return
  // Other package managers pass all flags on.
  if (!process.env.npm_config_user_agent?.startsWith('npm/')) return
  const args = process.argv.slice(2)
  const runs = Array.from(loggedArguments(script, args), fromLog)
  // A log does not name its process, so any of these runs can be this one.
  if (runs.some(({ lost }) => lost.length === 0)) return
  const { lost, meant } = runs[0] ?? fromEnvironment(args)
  if (lost.length === 0) return
  console.error(
    `error: npm has kept ${lost.join(', ')} for itself, so nothing was run. Put -- before the arguments:`,
  )
  console.error(`  ${[typed, '--', ...meant.map(shellWord)].join(' ')}`)
  process.exit(USAGE_CODE)
}

/** npm's arguments after the name of the script, for each unfinished run that passes it `args`, newest first. */
function* loggedArguments(script, args) {
  if (process.env.npm_config_logs_max === '0') return
  const directory = process.env.npm_config_logs_dir || join(process.env.npm_config_cache ?? '', '_logs')
  const line = [script, ...args].join(' ').trimEnd()
  for (const log of recentLogs(directory)) {
    const [, title, argv] = /^\d+ verbose title (.*)\n\d+ verbose argv (.*)$/m.exec(log) ?? []
    // The title is npm's command line without npm's flags.
    const command = title?.trimEnd().replace(/^npm (?:run(?:-script)? )?/, '')
    if (command === undefined || !isLoggedAs(command, line) || /^\d+ verbose exit /m.test(log)) continue
    const words = (argv.match(/"(?:[^"\\]|\\.)*"/g) ?? []).map((word) => JSON.parse(word))
    const hidden = args.filter((arg) => !words.includes(arg))
    const restored = (word) =>
      (word.includes('***') && isLoggedAs(word, hidden[0] ?? '') && hidden.shift()) || word
    yield words.slice(words.indexOf(script) + 1).map(restored)
  }
}

/** The log has `***` for whatever looks like a secret, such as a UUID. */
function isLoggedAs(logged, text) {
  const literals = logged.split('***').map((part) => part.replaceAll(/[^\w ]/g, '\\$&'))
  return new RegExp(`^${literals.join('.*')}$`).test(text)
}

/** The texts, newest first. The name of a log begins with its time. */
function* recentLogs(directory) {
  for (const name of unlessMissing(() => readdirSync(directory), [])
    .sort()
    .reverse()) {
    const path = join(directory, name)
    const isRecent = () => Date.now() - statSync(path).mtimeMs < LOG_AGE_MS_MAX
    if (name.endsWith('-debug-0.log'))
      yield unlessMissing(() => (isRecent() ? readFileSync(path, 'utf8') : ''), '')
  }
}

/** npm may be unable to write logs, and each npm deletes the oldest ones. */
function unlessMissing(read, otherwise) {
  try {
    return read()
  } catch {
    return otherwise
  }
}

function fromLog(words) {
  const end = words.includes('--') ? words.indexOf('--') : words.length
  const isForNpm = (word, at) =>
    NPM_SWITCH.test(word) || NPM_VALUE_FLAG.test(word) || NPM_VALUE_FLAG.test(words[at - 1])
  // `-a` of `acl` and `--all` of other commands look the same in the log.
  const short = new Map(Object.entries({ ...SHORT_FLAGS, ...(words.includes('acl') && { '--all': '-a' }) }))
  const before = words
    .slice(0, end)
    .filter((word, at) => !isForNpm(word, at))
    .map((word) => short.get(word) ?? word)
  return {
    lost: before.filter((word) => /^-./.test(word)),
    meant: [...before, ...words.slice(end + 1)],
  }
}

/** After `--type FIFO`, the variable is "true" and the value is among the arguments, at an unknown place. */
function fromEnvironment(args) {
  const valueOf = (name) => process.env[`npm_config_${name.replaceAll('-', '_')}`] ?? ''
  const hasSeparator = args.some((arg) => arg.startsWith('-'))
  const names = hasSeparator ? [] : TELLTALE_FLAGS.filter((name) => valueOf(name) !== '')
  const lost = names.map((name) => `--${name}`)
  if (names.some((name) => valueOf(name) === 'true')) return { lost, meant: ['...'] }
  return { lost, meant: [...args, ...names.flatMap((name) => [`--${name}`, valueOf(name)])] }
}

function shellWord(word) {
  return /^[\w.,:/%=-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`
}
