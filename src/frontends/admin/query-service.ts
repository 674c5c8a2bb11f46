/** The methods of `dledger.v1.Query`: message queries and traces. */
import { onEvery, onGroup, onSome, type Permission } from '../../auth/permission.ts'
import { SEARCH_TEXT_BYTES_MAX } from '../../base/limits.ts'
import type { AdminService } from '../../core/admin-method.ts'
import type { Core } from '../../core/core.ts'
import { QUEUE_POSITIONS_MAX } from '../../rpc/checks/field-limits.ts'
import type { QueryCalls } from '../../rpc/generated/query-types.ts'
import { countDelayedMessages, listDelayedMessages } from '../../cluster/fan-out/delayed-messages.ts'
import * as messages from '../../cluster/fan-out/messages.ts'
import { readsTopic, seesTopic } from './visibility.ts'

// Without a topic, an id is looked up in all topics and in the dead letters of all groups.
const requires = ({ topic }: { readonly topic: string }): readonly Permission[] =>
  topic === '' ? [onEvery('Topic', 'Sub', 'Get'), onEvery('Group', 'Sub', 'Get')] : [readsTopic(topic)]
const QUERY = {
  requires,
  audit: null,
  filter: null,
  limits: {},
  target: 'group',
  console: 'exposed',
} as const

export function queryService({ queries }: Core): AdminService<QueryCalls> {
  return {
    name: 'dledger.v1.Query',
    methods: {
      GetMessage: { ...QUERY, merge: messages.getMessage, run: (request) => queries.admin.byId(request) },
      QueryMessages: {
        ...QUERY,
        merge: messages.queryMessages,
        run: (request) => queries.admin.byKey(request),
      },
      BrowseMessages: {
        ...QUERY,
        limits: { next: { itemsMax: QUEUE_POSITIONS_MAX }, contains: { bytesMax: SEARCH_TEXT_BYTES_MAX } },
        merge: messages.browseMessages,
        run: (request) => queries.admin.browse(request),
      },
      TraceMessage: {
        ...QUERY,
        filter: (trace, caller) => {
          const isShown = ({ group }: { readonly group: string }): boolean =>
            caller.may(onGroup(group, 'Sub', 'Get'))
          return { ...trace, groups: trace.groups.filter(isShown), events: trace.events.filter(isShown) }
        },
        note: 'Only groups with Sub/Get are shown.',
        merge: messages.traceMessage,
        run: (request) => queries.admin.trace(request),
      },
      CountDelayedMessages: {
        ...QUERY,
        requires: () => [onSome('Topic', 'List', 'Get')],
        filter: (counts, caller) => ({
          ...counts,
          topics: counts.topics.filter(({ topic }) => seesTopic(caller, topic)),
        }),
        merge: countDelayedMessages,
        run: () => queries.admin.countDelayed(),
      },
      ListDelayedMessages: {
        ...QUERY,
        merge: listDelayedMessages,
        run: (request) => queries.admin.listDelayed(request),
      },
    },
  }
}
