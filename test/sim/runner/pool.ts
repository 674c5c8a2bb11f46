/** Runs seeds in worker processes. This file is both the dispatcher and the workers' entry point. */
import { fork } from 'node:child_process'
import { flushCompileCache } from 'node:module'
import { fileURLToPath } from 'node:url'
import { messageOf } from '../../../src/base/errors.ts'
import { runChecked, type AnyVerdict, type Kind, type Length } from './campaign.ts'

const FILE = fileURLToPath(import.meta.url)
/** Most allocations are short-lived, so a larger young generation reduces copying. */
const YOUNG_MIB = 64
/** V8 starts no full collection below this size, which the buffers of the simulated disks share. */
const OLD_MIB = 512

export interface Job {
  readonly kind: Kind
  readonly seed: number
  readonly length: Length
}

type Done = (job: Job, verdict: AnyVerdict) => void

/**
 * Runs jobs from `next`, `workers` at a time, until it returns `null`. Calls `done` with each verdict in order of
 * completion. Returns one line for each worker that died.
 */
export async function runJobs(workers: number, next: () => Job | null, done: Done): Promise<string[]> {
  const ends = await Promise.allSettled(Array.from({ length: workers }, () => runProcess(next, done)))
  return ends.flatMap((end) => (end.status === 'rejected' ? [messageOf(end.reason)] : []))
}

async function runProcess(next: () => Job | null, done: Done): Promise<void> {
  const first = next()
  if (first === null) return
  let job = first
  const child = fork(FILE, {
    serialization: 'advanced',
    // Every refusal creates an error whose stack is never read. A failing seed is run again with stacks.
    // Parallel garbage collection would take the cores of other workers.
    execArgv: [
      `--max-semi-space-size=${YOUNG_MIB}`,
      `--initial-old-space-size=${OLD_MIB}`,
      '--external-memory-accounted-in-global-limit',
      '--no-flush-bytecode',
      '--stack-trace-limit=0',
      '--single-threaded-gc',
    ],
  })
  try {
    await new Promise<void>((resolve, reject) => {
      child.on('error', reject)
      child.on('exit', (code, signal) =>
        reject(new Error(`seed ${job.seed} ${job.kind}: its process ended with ${signal ?? code}`)),
      )
      child.on('message', (verdict) => {
        done(job, verdict as AnyVerdict)
        const another = next()
        if (another === null) {
          resolve()
          return
        }
        job = another
        child.send(job)
      })
      child.send(job)
    })
  } finally {
    child.removeAllListeners('exit')
    child.kill()
  }
}

if (process.argv[1] === FILE) {
  // Node saves the cache at exit, but a worker is killed.
  flushCompileCache()
  process.on('message', (message) => {
    const { kind, seed, length } = message as Job
    void runChecked(kind, seed, length).then((verdict) => process.send?.(verdict))
  })
}
