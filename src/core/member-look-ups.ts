/**
 * The look-ups with which a member plans a cluster-wide change. They run outside access control, because the permission
 * to create or reset something does not include the permission to describe it.
 */
import { BrokerError } from '../base/errors.ts'
import { codecOf } from '../rpc/protos.ts'
import type { BrokerAdmin } from '../admin/broker-admin.ts'
import type { AdminLinks } from '../admin/cluster/group-client.ts'

/** The kinds of `GroupLinks.call`. The request and the response are those of the method. */
const LOOK_UPS = [
  { kind: 64, method: 'DescribeTopic', response: 'TopicDescription', run: 'describeTopic' },
  { kind: 65, method: 'DescribeGroup', response: 'GroupDescription', run: 'describeGroup' },
] as const
const LOOK_UP_MS_MAX = 10_000

/** Answers the look-ups of all members. */
export function answerLookUps(links: AdminLinks, admin: BrokerAdmin): void {
  for (const { kind, method, response, run } of LOOK_UPS) {
    const requests = codecOf<{ readonly name: string }>(`dledger.v1.${method}Request`)
    const responses = codecOf<object>(`dledger.v1.${response}`)
    links.answer(kind, async (_group, request) => [
      responses.encode(await admin[run](requests.decode(request).name)),
    ])
  }
}

/** A `callMethod` that runs the look-ups as the member itself. */
export function lookUpMethod(links: AdminLinks): AdminLinks['callMethod'] {
  return async (group, path, request, _identity, signal) => {
    const lookUp = LOOK_UPS.find(({ method }) => path === `/dledger.v1.Admin/${method}`)
    if (lookUp === undefined) throw new BrokerError('NOT_IMPLEMENTED', `${path} is not a look-up`)
    return links.call(group, lookUp.kind, [request], { timeoutMs: LOOK_UP_MS_MAX, signal })
  }
}
