/** Supervises a process that runs tests (`tester-process.ts`), and replaces it after a mutant has crashed or hung it. */
import { type ChildProcess, fork } from 'node:child_process'
import { join } from 'node:path'
import type { SourceEdit } from '../../../jepsen-like/builds/sources.ts'
import type { Selection } from './tests-of.ts'
import type { Verdict } from './verdict.ts'

/** Vitest's own, shorter timeout cannot interrupt an endless loop. */
const SILENCE_MS_MAX = 960_000

export interface TestRequest {
  /** `null` tests the unchanged sources. */
  readonly edit: SourceEdit | null
  readonly selection: Selection
}

export type TestReply = Verdict | { readonly type: 'progress' }

export class Tester {
  readonly #root: string
  #child: ChildProcess | undefined

  constructor(root: string) {
    this.#root = root
  }

  /** Runs the selected tests up to the first failure. Calls must not overlap. */
  async run(request: TestRequest): Promise<Verdict> {
    if (this.#child?.connected !== true) {
      const program = join(import.meta.dirname, 'tester-process.ts')
      this.#child = fork(program, { cwd: this.#root, stdio: ['ignore', 'ignore', 'inherit', 'ipc'] })
    }
    const child = this.#child
    const { file } = request.selection
    let silence: NodeJS.Timeout | undefined
    const verdict = await new Promise<Verdict>((resolve) => {
      const fail = (reason: string): void => resolve({ type: 'broken', reason: `${file}: ${reason}` })
      silence = setTimeout(() => fail('timed out'), SILENCE_MS_MAX)
      child.on('exit', (code, signal) => fail(`the test process ended with ${signal ?? code}`))
      child.on('message', (reply: TestReply) =>
        reply.type === 'progress' ? silence?.refresh() : resolve(reply),
      )
      child.send(request, (error) => error !== null && fail(error.message))
    })
    clearTimeout(silence)
    child.removeAllListeners('exit').removeAllListeners('message')
    if (verdict.type === 'broken') this.close()
    return verdict
  }

  close(): void {
    this.#child?.kill('SIGKILL')
    this.#child = undefined
  }
}
