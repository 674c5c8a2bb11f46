/**
 * Binds receipts to the cluster id. A failover or a restore founds a cluster that reuses queue offsets and delivery numbers,
 * so clients get the number XORed with a hash of the id, and a receipt of another cluster matches no delivery. The number is
 * the only field that both gRPC and classic clients return unchanged.
 */
import { utf8 } from '../../../base/bytes.ts'
import { crc32 } from '../../../base/crc32.ts'
import type { Receipt } from '../../machine/commands.ts'
import type { MachineView } from '../../machine/machine-view.ts'

/** Every mask changes the reset count in a delivery number, which distinguishes a masked number from a plain one. */
const MASKED_BIT = 1 << 30

export class DeliveryMask {
  readonly #view: MachineView
  readonly #mask: number

  constructor(view: MachineView, clusterId: string | undefined) {
    this.#view = view
    this.#mask = clusterId === undefined ? 0 : (crc32(utf8(clusterId)) >>> 2) | MASKED_BIT
  }

  /** The delivery number for a client. */
  issue({ attempt }: Receipt): number {
    return (attempt ^ this.#mask) >>> 0
  }

  /** Unmasks a client's receipt. A plain receipt from before `MASKED_RECEIPTS_LEVEL` stays valid. */
  read(receipt: Receipt): Receipt {
    if (this.#mask === 0 || this.#view.isSinceLastReset(receipt)) return receipt
    const { groupId, queue, offset, attempt, deadline } = receipt
    return { groupId, queue, offset, attempt: (attempt ^ this.#mask) >>> 0, deadline }
  }
}
