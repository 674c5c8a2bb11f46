/** The production access control of a simulated member in the mode `enforce`, for the clients that have credentials. */
import { AccessControl } from '../../../../src/auth/access-control.ts'
import { AuditLog } from '../../../../src/auth/audit-log.ts'
import { Freshness } from '../../../../src/auth/freshness.ts'
import { guard } from '../../../../src/auth/guard.ts'
import { CONFIG_DEFAULTS } from '../../../../src/config/config.ts'
import type { AccessContext } from '../../../../src/core/holder/client-access.ts'
import type { Method } from '../../../../src/rpc/service.ts'
import type { Service } from './member.ts'

export interface Enforced extends AccessContext {
  /** The gRPC methods behind their rules. */
  readonly methods: readonly Method[]
}

const ENFORCED = new WeakMap<Service, Enforced>()

/** The first call for a process starts its read barriers, so seeds without users do not pay for them. */
export function enforcedOn(service: Service): Enforced {
  const enforced = ENFORCED.get(service) ?? enforce(service)
  ENFORCED.set(service, enforced)
  return enforced
}

function enforce({ broker, clock, core }: Service): Enforced {
  const freshness = new Freshness(clock, (signal) => core.caughtUp(signal))
  const access = new AccessControl({
    directory: broker.machine.users,
    isCurrent: () => freshness.isCurrent,
    cluster: CONFIG_DEFAULTS.cluster,
    clock,
    audit: new AuditLog(clock, broker.logger),
    settings: { mode: 'enforce' },
  })
  freshness.start(() => access.observe())
  return { access, quotas: core.quotas, methods: guard(core.methodsUnder(access), core.rules, access) }
}
