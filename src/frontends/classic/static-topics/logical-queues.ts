/** Which clients and requests name the queues of a static topic by their logical ids. Statistics and pops never do. */
import type { MachineView } from '../../../broker/api/state.ts'
import type { Command } from '../api.ts'
import { clientOf } from '../server/status.ts'

type Library = Pick<Command, 'language' | 'version'>

/** See `NamedQueue.isLogical`. A tool sets `lo` to false when it means a queue id. */
export function namesLogicalQueue(command: Command): boolean {
  return readsMappings(command) && command.fields['lo'] !== 'false'
}

/** The logical id of each queue; `undefined` unless the topic is static and the client reads the mapping in its route. */
export function logicalIdsFor(
  view: MachineView,
  topic: string,
  library: Library,
): readonly number[] | undefined {
  return readsMappings(library) ? view.topic(topic)?.queueMapping?.logicalIds : undefined
}

function readsMappings(library: Library): boolean {
  const client = clientOf(library)
  return client === 'java5' || client === 'other'
}
