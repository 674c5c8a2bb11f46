/**
 * The program through which jepsen-like/scripts/dev.sh reaches a development cluster:
 * `DIRECTORY describe GROUP`, `DIRECTORY add HEAL_AFTER_SECONDS` with the faults on standard input, or `DIRECTORY heal`.
 */
import { readFileSync } from 'node:fs'
import { messageOf } from '../../base/errors.ts'
import { sendControl } from '../../ops/dev/control.ts'
import { parseFaults, scriptLines } from '../../ops/dev/link-script.ts'

/** A cluster that was suspended with Ctrl-Z accepts the connection and never answers. */
const ANSWER_MS_MAX = 30_000

const [directory = '', command, value = ''] = process.argv.slice(2)
setTimeout(fail, ANSWER_MS_MAX, `the development cluster in ${directory} does not answer`).unref()
try {
  const state = await sendControl(directory, { type: command === 'heal' ? 'heal' : 'describe' })
  if (command === 'describe') console.log(scriptLines(state, value).join('\n'))
  if (command === 'add') {
    const faults = parseFaults(readFileSync(0, 'utf8'), state)
    await sendControl(directory, { type: 'addLinkFaults', faults, healAfterMs: Number(value) * 1_000 })
  }
} catch (error) {
  fail(messageOf(error))
}

function fail(message: string): never {
  console.error(message)
  process.exit(1)
}
