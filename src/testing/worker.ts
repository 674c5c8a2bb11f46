/** The entry point of the worker thread that owns one `TestCluster`. */
import { parentPort, workerData } from 'node:worker_threads'
import { messageOf } from '../base/errors.ts'
import type { DevSettings } from './dev-process.ts'
import { TestCluster } from './test-cluster.ts'

export interface WorkerRequest {
  readonly id: number
  readonly method: keyof TestCluster
  readonly args: readonly unknown[]
}

export type WorkerReply = { readonly id: number } & (
  | { readonly result: unknown }
  | { readonly error: string }
)

const cluster = new TestCluster(workerData as DevSettings)

parentPort?.on('message', (request: WorkerRequest) => {
  void answer(request).then((reply) => parentPort?.postMessage(reply, []))
})

async function answer({ id, method, args }: WorkerRequest): Promise<WorkerReply> {
  try {
    return { id, result: await Reflect.apply(cluster[method], cluster, args) }
  } catch (error) {
    return { id, error: messageOf(error) }
  }
}
