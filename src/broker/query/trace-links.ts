/** Finds the consumer groups of the AMQP links in a trace. A grant names only its link, whose row ends with the link. */
import { isJmsGroup } from '../../base/amqp/names.ts'
import type { GroupId } from '../machine/commands.ts'
import type { TraceStep } from '../machine/tracer.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { MessageLocation } from './message-location.ts'

type LinkStep = Extract<TraceStep, { readonly link: number }>

/** The group of each link, by link id. A link is missing if several groups could be its own. */
export function groupsOfLinks(
  view: MachineView,
  { queue, offset }: MessageLocation,
  steps: readonly TraceStep[],
): Map<number, GroupId> {
  const groups = new Map<number, GroupId>()
  const ofLinks = steps.filter((step) => 'link' in step)
  for (const { link } of ofLinks) {
    const attached = view.amqp.links.get(link)
    if (attached !== undefined) groups.set(link, attached.fields.groupId)
  }
  addSettled(groups, steps)
  // Each group meets the message as a new one once, so the remaining links follow by elimination.
  const readers = [...view.groups()].filter(
    ({ id, name }) => isJmsGroup(name) && (view.consumer(id, queue)?.cursor ?? 0) > offset,
  )
  const firsts = ofLinks.filter(({ isNew }) => isNew)
  if (firsts.length > readers.length) return groups
  const unmatched = readers.filter(({ id }) => !firsts.some(({ link }) => groups.get(link) === id))
  for (const { link, isNew } of ofLinks) {
    const [only, other] = isNew ? unmatched : readers
    if (only !== undefined && other === undefined && !groups.has(link)) groups.set(link, only.id)
  }
  return groups
}

/** A settlement names its group, and answers an earlier grant to the same connection. */
function addSettled(groups: Map<number, GroupId>, steps: readonly TraceStep[]): void {
  const unsettled = new Set<LinkStep>()
  for (const step of steps) {
    if (step.type === 'granted') unsettled.add(step)
    if (step.type !== 'settled') continue
    const own = [...unsettled].filter(({ connection }) => connection === step.connection)
    const grant =
      own.find(({ link }) => groups.get(link) === step.groupId) ?? own.find(({ link }) => !groups.has(link))
    if (grant === undefined) continue
    groups.set(grant.link, step.groupId)
    unsettled.delete(grant)
  }
}
