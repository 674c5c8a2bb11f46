/** What the `consumeFromWhere` of a group's classic clients asks for. Pure. */
import type { GroupView } from '../../machine/view.ts'

/** Both are false for a group without classic clients. */
export interface ClientStarts {
  /** A client chooses its start itself: the first offset or a time. */
  readonly hasOwn: boolean
  /** A client leaves its start to the broker. */
  readonly hasDefault: boolean
}

const OWN_STARTS: ReadonlySet<string> = new Set(['CONSUME_FROM_FIRST_OFFSET', 'CONSUME_FROM_TIMESTAMP'])

export function clientStartsOf(group: GroupView | undefined): ClientStarts {
  const areOwn = (group?.classic?.members ?? []).map(({ consumeFromWhere }) =>
    OWN_STARTS.has(consumeFromWhere),
  )
  return { hasOwn: areOwn.includes(true), hasDefault: areOwn.includes(false) }
}
