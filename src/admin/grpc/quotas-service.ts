/** `dledger.v1.Quotas`: the gRPC binding of the use of quotas, and its access rule. */
import { type AccessRules, typedRules } from '../../auth/rule.ts'
import { clusterOperations, clusterWide } from '../../core/cluster-wide.ts'
import type { Core } from '../../core/core.ts'
import type { QuotasCalls } from '../../rpc/generated/quotas-types.ts'
import type { Method } from '../../rpc/service.ts'
import { typedService } from '../../rpc/typed-service.ts'
import { listQuotas, QUOTAS_SERVICE } from '../cluster/quotas.ts'

/** The methods for the client port. */
export function quotasMethods(core: Core): readonly Method[] {
  const ownGroup = typedService<QuotasCalls>(QUOTAS_SERVICE, {
    List: async () => {
      const { uses, unreachable } = await core.quotaExchange.survey()
      return {
        quotas: uses.map(({ isRefusing, ...use }) => ({ ...use, refusing: isRefusing })),
        warnings: unreachable.map(
          (id) =>
            `member ${id} of broker group ${core.config.group} did not answer: its use and refusals are missing`,
        ),
      }
    },
  })
  return clusterWide(ownGroup, clusterOperations<QuotasCalls>(QUOTAS_SERVICE, { List: listQuotas }), core)
}

/** The list names users. */
export function quotasRules(): AccessRules {
  return typedRules<QuotasCalls>(QUOTAS_SERVICE, { List: { requires: 'superUser' } })
}
