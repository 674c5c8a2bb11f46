/** `push-driver CLASS_PATH HOME ARGUMENTS...`: the load generator sends, and one Java push consumer receives in all turns. */
import { join } from 'node:path'
import { startJava } from '../../harness/java.ts'
import { tailOf } from '../../harness/processes.ts'
import { sleep } from '../../harness/wait.ts'
import { produce } from './grpc-clients.ts'
import { countConsumed, serveTurns } from './serve-turns.ts'

const [classPath = '', home = '', ...args] = process.argv.slice(2)
let onCount: ((messages: number) => void) | undefined
startJava(classPath, home, ['-Xmx1g', '-XX:+UseParallelGC', 'Push', ...args], (line) => {
  if (/^\d+$/.test(line)) onCount?.(Number(line))
}).on('exit', () => {
  throw new Error(`the push consumer exited:\n${tailOf(join(home, 'java.log'), 20)}`)
})

await serveTurns({
  produce,
  consume(session, onConsumed) {
    onCount = (messages) => {
      countConsumed(session, messages)
      onConsumed()
    }
    return {
      pump: () => undefined,
      // The consumer would otherwise work off its lag during the turn of another system.
      async close() {
        while (session.tally.consumed < session.tally.sent) await sleep(10)
      },
    }
  },
})
