/** `.ci/run`. These scripts use only Node built-ins, because the first part installs the packages. */
import { parseArgs } from 'node:util'
import { ROOT, setUp } from '../setup.mjs'
import { partsOf } from './parts.mjs'
import { Results, treeHash } from './results.mjs'
import { runParts } from './run-parts.mjs'
import { summaryOf } from './summary.mjs'

const USAGE_CODE = 64
const USAGE = `usage: .ci/run [--full] [--part NAME]... [--resume] [--list]
  --full       the full run, which takes hours
  --part NAME  run only this part
  --resume     do not repeat the parts that have passed on exactly these files
  --list       print the parts and their commands`

const options = readOptions()
const hash = treeHash(ROOT)
// The seed follows from the files, so that a resumed run uses the same one.
const seed = process.env.PROPERTY_SEED ?? String(Number.parseInt(hash.slice(0, 6), 16))
const parts = select(partsOf(options.full === true, seed), options.part)

if (options.help) console.log(USAGE)
else if (options.list) for (const { name, command } of parts) console.log(`${name.padEnd(16)} ${command}`)
else process.exitCode = await run()

/** @returns {Promise<number>} The exit code. */
async function run() {
  const results = new Results(ROOT, hash, options.full === true)
  const resumed = options.resume ? results.passed(parts) : new Map()
  const pending = parts.filter(({ name }) => !resumed.has(name))
  // The part `test` shows that `npm test` sets a clone up by itself. Other parts expect a build.
  if (pending.length > 0 && pending[0].name !== 'test') setUp()

  const interruption = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interruption.abort())
  process.stdout.on('error', () => interruption.abort())
  const finished = await runParts(pending, results, interruption.signal)

  const { text, failed } = summaryOf(parts, new Map([...resumed, ...finished]), process.uptime())
  console.log(text)
  return failed === 0 ? 0 : 1
}

function readOptions() {
  const flag = { type: 'boolean' }
  const part = { type: 'string', multiple: true }
  try {
    return parseArgs({ options: { full: flag, resume: flag, list: flag, help: flag, part } }).values
  } catch (error) {
    return refuse(error.message)
  }
}

/**
 * @param {import('./parts.mjs').Part[]} all
 * @param {string[] | undefined} names
 */
function select(all, names) {
  const known = all.map(({ name }) => name)
  const unknown = names?.find((name) => !known.includes(name))
  if (unknown !== undefined) refuse(`This run has no part "${unknown}". Its parts are: ${known.join(', ')}`)
  return all.filter(({ name }) => names?.includes(name) ?? true)
}

/** @param {string} reason */
function refuse(reason) {
  console.error(`${reason}\n${USAGE}`)
  return process.exit(USAGE_CODE)
}
