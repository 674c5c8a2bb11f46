/** Charges ledger reads to their user: in the member's count of reads, and in its memory for waiting receives. */
import type { AccessControl } from '../../auth/access-control.ts'
import { enforcedCaller } from '../../auth/grpc-caller.ts'
import { Holdings, overShare, ownerText } from '../../base/access/fair-share.ts'
import { BrokerError } from '../../base/errors.ts'
import { LEDGER_READS_MAX } from '../../base/limits.ts'
import type { CampaignRequest } from '../../rpc/generated/ledger-types.ts'
import type { WaitingReceives } from '../../rpc/limits/waiting-receives.ts'
import { codecOf } from '../../rpc/protos.ts'
import type { CallContext, Method } from '../../rpc/service.ts'
import { withGrpcErrors } from '../../rpc/status.ts'

const campaigns = codecOf<CampaignRequest>('dledger.v1.CampaignRequest')

export class ReadShares {
  readonly #waiting: WaitingReceives
  readonly #access: AccessControl
  readonly #holdings = new Holdings()
  #count = 0

  constructor(waiting: WaitingReceives, access: AccessControl) {
    this.#waiting = waiting
    this.#access = access
  }

  /** The same methods, of which reads and waits for a writer are charged. Other broker groups read through `ReadPage`. */
  around(methods: readonly Method[]): readonly Method[] {
    return methods.map((method): Method => {
      if (method.type === 'flow') {
        const handle: typeof method.handle = (context, request, flow) =>
          withGrpcErrors(this.#during(context, request, () => method.handle(context, request, flow)))
        return { ...method, handle }
      }
      if (method.type !== 'unary' || !/\/(ReadPage|WatchWriter|Campaign)$/.test(method.path)) return method
      const isCampaign = method.path.endsWith('/Campaign')
      const charged: typeof method.handle = async (context, request) =>
        isCampaign && !mayWait(campaigns.decode(request))
          ? method.handle(context, request)
          : this.#during(context, request, () => method.handle(context, request))
      const handle: typeof method.handle = (context, request) => withGrpcErrors(charged(context, request))
      return { ...method, handle }
    })
  }

  async #during<T>(context: CallContext, request: Uint8Array, read: () => Promise<T>): Promise<T> {
    const owner = { user: enforcedCaller(this.#access, context)?.name ?? '', clientId: '' }
    const over = overShare({ capacity: LEDGER_READS_MAX, total: this.#count }, owner, this.#holdings)
    if (over !== undefined) {
      const share = over.user === '' ? '' : `, and ${ownerText(over)} has used its share`
      throw new BrokerError(
        'BUSY',
        `flow limit: a member serves ${LEDGER_READS_MAX} ledger reads at once${share}`,
      )
    }
    this.#count++
    this.#holdings.add(owner, 1)
    try {
      return await this.#waiting.during(owner, request.byteLength, read)
    } finally {
      this.#count--
      this.#holdings.add(owner, -1)
    }
  }
}

/** A writer's renewal never waits, so readers cannot crowd it out. */
function mayWait({ token, waitMs }: CampaignRequest): boolean {
  return token === 0 && waitMs > 0
}
