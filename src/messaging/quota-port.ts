/** What the messaging service needs of the member's quotas (`core/quotas`). */
import type { BrokerError } from '../base/errors.ts'
import type { CallConnection } from '../rpc/service.ts'
import type { Usage } from './leader-operation.ts'

interface CountedWrite extends Usage {
  readonly user: string | undefined
  readonly connection: CallConnection | undefined
}

export interface QuotaPort {
  readonly isAnySet: boolean
  readonly pacer: { delay(requestBytes: number, deadlineMono: number): Promise<void> | undefined }
  tryAdmit(write: CountedWrite): BrokerError | undefined
  limitsTopic(topic: string): boolean
  admitRouted(write: CountedWrite, isCharged: boolean): void
}
