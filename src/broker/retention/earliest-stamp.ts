/** Bounds the stamps of a suffix of the log, which are not monotonic where log time was set back. */
import { millis, type Millis } from '../../base/brand.ts'
import { timesOf } from '../machine/codec/entry-codec.ts'
import type { MachineView } from '../machine/view.ts'

/** A log time that no stamp in `bodies`, the entries from some position to the end of the log, is earlier than. */
export async function earliestStamp(
  bodies: AsyncIterable<Uint8Array>,
  view: Pick<MachineView, 'now' | 'setBackMs'>,
): Promise<Millis> {
  for await (const body of bodies) {
    const times = timesOf(body)
    if (times !== undefined) return millis(Math.max(0, times.stampMs - (view.setBackMs - times.setBackMs)))
  }
  return view.now
}
