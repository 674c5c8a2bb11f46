/** Applies the quotas of the calling user to appends and snapshots. Ledgers have no namespaces or quotas of their own. */
import type { AccessControl } from '../../auth/access-control.ts'
import { authenticateCall } from '../../auth/grpc-caller.ts'
import { AccessRefusal } from '../../auth/refusal.ts'
import { asBrokerError } from '../../base/health/defects.ts'
import type { WriteQuotas } from '../../core/quotas/quotas.ts'
import type { CallContext, Method, UnaryMethod } from '../../rpc/service.ts'
import { failureOf } from '../../rpc/status.ts'
import { APPEND_PATHS, type CutAppend, cutAppend } from './cut-append.ts'

/** A call that another broker group has forwarded was admitted there. */
export class AppendQuotas {
  readonly #quotas: WriteQuotas
  readonly #access: AccessControl

  constructor(quotas: WriteQuotas, access: AccessControl) {
    this.#quotas = quotas
    this.#access = access
  }

  /** The same methods, of which the unary `Append` and `SaveSnapshot` are admitted first. */
  before(methods: readonly Method[]): readonly Method[] {
    return methods.map((method) => {
      const isChunk = method.path.endsWith('/SaveSnapshot')
      if (method.type !== 'unary' || !(isChunk || APPEND_PATHS.includes(method.path))) return method
      const handle: UnaryMethod = (context, request) => {
        try {
          if (this.#quotas.isAnySet)
            this.ofCall(context)(
              isChunk ? { places: [0, request.byteLength], raw: request } : cutAppend(request),
            )
        } catch (error) {
          return Promise.reject(failureOf(asBrokerError(error)))
        }
        return method.handle(context, request)
      }
      return { ...method, handle }
    })
  }

  /** Admits each append of a call. The user is identified once, because a stream outlives its signature. */
  ofCall(context: CallContext): (append: Pick<CutAppend, 'places' | 'raw'>) => void {
    const { connection, forwarded } = context
    const isIdentified = forwarded === undefined && this.#access.mode !== 'off'
    const caller = isIdentified ? authenticateCall(this.#access, context) : undefined
    const user = caller instanceof AccessRefusal ? undefined : caller?.name
    return ({ places, raw }) => {
      if (!this.#quotas.isAnySet) return
      this.#quotas.admit({
        user,
        topic: undefined,
        messages: places.length / 2,
        bytes: raw.byteLength,
        connection,
      })
    }
  }
}
