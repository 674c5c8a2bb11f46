/** The trace steps of repeated sends that were not stored. */
import type { Tracer } from '../tracer.ts'
import type { NoteRepeats } from './note-repeats.ts'

export function traceNoteRepeats({ originals }: NoteRepeats, tracer: Tracer): void {
  for (const original of originals) tracer.add({ type: 'deduplicated', original })
}
