/** Bugs of the checks of requests. */
import { mutantsOf } from './mutant.ts'

export const REQUEST_MUTANTS = [
  ...mutantsOf('rpc/checks/request-scan.ts', null, [
    ['decodes a list of any length', 'if (field.isRepeated) this.#count(field, visit)', ''],
    ['passes a number beyond 2^53 to a handler', '!isExact && !field.isOpenEnded', 'false'],
  ]),
  ...mutantsOf('frontends/classic/codec/field-rules.ts', null, [
    ['leaves a header field without a rule unbounded', "else if (value !== '')", 'else if (false)'],
  ]),
  ...mutantsOf('console/server/json.ts', null, [
    [
      'allocates the length that a JSON object claims',
      'refuseField(firstMisshapen(requestShape(), body, []))',
      '',
    ],
  ]),
  ...mutantsOf('core/quotas/quota.ts', null, [
    [
      'lets an idle quota save up without limit',
      'Math.min(this.#burst, this.#tokens + refill)',
      'this.#tokens + refill',
    ],
    ['gives every member the whole rate of a quota', 'allowance ?? limit / members', 'limit'],
    ['keeps the connections beyond a quota', '.slice(this.#allowance)', '.slice(Infinity)'],
  ]),
  ...mutantsOf('core/quotas/quotas.ts', null, [
    ['charges a send again in the broker group that stores it', 'isCharged ? quotas', 'false ? quotas'],
  ]),
  ...mutantsOf('frontends/grpc/session/telemetry.ts', null, [
    ['forgets settings that it could not push', 'else this.#retryLater()', ''],
  ]),
  ...mutantsOf('broker/catalog/auto-creation.ts', null, [
    ['gives no route to a consumer that awaits dead letters', ' && !isLookUp', ''],
  ]),
  ...mutantsOf('frontends/grpc/receive/plain-bodies.ts', null, [
    ['expands every oversized body of a receive', ' || budget.isSpent', ''],
  ]),
]
