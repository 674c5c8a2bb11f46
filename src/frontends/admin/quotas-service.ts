/** The methods of `dledger.v1.Quotas`: the use of quotas. */
import type { AdminService } from '../../core/admin-method.ts'
import type { Core } from '../../core/core.ts'
import type { QuotasCalls } from '../../rpc/generated/quotas-types.ts'
import { listQuotas } from '../../cluster/fan-out/quotas.ts'

export function quotasService(core: Core): AdminService<QuotasCalls> {
  return {
    name: 'dledger.v1.Quotas',
    methods: {
      List: {
        requires: 'superUser',
        note: 'The list names users.',
        audit: null,
        filter: null,
        limits: {},
        target: 'group',
        merge: listQuotas,
        console: 'exposed',
        run: async () => {
          const { uses, unreachable } = await core.quotaExchange.survey()
          return {
            quotas: uses.map(({ isRefusing, ...use }) => ({ ...use, refusing: isRefusing })),
            warnings: unreachable.map(
              (id) =>
                `member ${id} of broker group ${core.config.group} did not answer: its use and refusals are missing`,
            ),
          }
        },
      },
    },
  }
}
