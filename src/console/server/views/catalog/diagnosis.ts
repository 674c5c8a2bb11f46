/** Why a consumer group or an MQTT session is behind. */
import { z } from 'zod'
import {
  type DiagnosisCalls,
  explainBacklog,
  explainSession,
} from '../../../../health/diagnosis/explain-backlog.ts'
import type { View } from '../../api.ts'

const REQUEST = z.object({ subject: z.string(), isSession: z.boolean().default(false) })

export const diagnosisView = {
  name: 'diagnosis' as const,
  request: REQUEST,
  run(rpc, { subject, isSession }, signal) {
    const calls: DiagnosisCalls = {
      InspectGroup: (request) => rpc.call('dledger.v1.Admin/InspectGroup', request, signal),
      List: (request) => rpc.call('dledger.v1.Clients/List', request, signal),
      BrowseMessages: (request) => rpc.call('dledger.v1.Query/BrowseMessages', request, signal),
      ListFilters: (request) => rpc.call('dledger.v1.Mqtt/ListFilters', request, signal),
      ListSessions: (request) => rpc.call('dledger.v1.Mqtt/ListSessions', request, signal),
      GetSession: (request) => rpc.call('dledger.v1.Mqtt/GetSession', request, signal),
    }
    return (isSession ? explainSession : explainBacklog)(calls, subject)
  },
} satisfies View<z.output<typeof REQUEST>>
