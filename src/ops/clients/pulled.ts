/** Turns a producer that pushes chunks into a sequence that its reader pulls, with backpressure. */
import { once } from 'node:events'
import { PassThrough } from 'node:stream'

const CHUNKS_BUFFERED_MAX = 4

/** When the reader stops early, `signal` aborts and `write` rejects. The sequence ends only after `produce` has. */
export async function* pulled(
  produce: (write: (chunk: Uint8Array) => Promise<void>, signal: AbortSignal) => Promise<unknown>,
): AsyncGenerator<Uint8Array> {
  const chunks = new PassThrough({ objectMode: true, highWaterMark: CHUNKS_BUFFERED_MAX })
  const abandoned = new AbortController()
  const { signal } = abandoned
  const write = async (chunk: Uint8Array): Promise<void> => {
    if (!chunks.write(chunk)) await once(chunks, 'drain', { signal })
  }
  const producing = produce(write, signal).then(
    () => chunks.end(),
    (error: unknown) => chunks.destroy(error instanceof Error ? error : new Error(String(error))),
  )
  try {
    yield* chunks as AsyncIterable<Uint8Array>
  } finally {
    abandoned.abort()
    await producing
  }
}
