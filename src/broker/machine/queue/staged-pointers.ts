/** Builds the pointers of an `appendStaged` command; `staged-codec.ts` gives their layout. */
import { viewOf, Writer } from '../../../base/bytes.ts'
import { MESSAGE_TYPE_FIFO } from '../catalog/topics.ts'
import { STAGED_FOR_MQTT } from './staged-codec.ts'
import {
  isAddressedBy,
  orderHashOf,
  STORED_HEADER_BYTES,
  TYPED_HEADER_BYTES,
  TYPED_VERSION,
} from './stored-message.ts'

/** The pointers to valid stored messages that were staged at `position`. `isForMqtt` judges the flagged ones. */
export function stagedPointers(
  messages: Uint8Array,
  position: number,
  isForMqtt?: (stored: Uint8Array) => boolean,
): Uint8Array {
  const view = viewOf(messages)
  const pointers = new Writer(4096)
  for (let at = 0; at < messages.length;) {
    const isTyped = view.getUint8(at) === TYPED_VERSION
    const type = view.getUint8(at + 1)
    const size = (isTyped ? TYPED_HEADER_BYTES : STORED_HEADER_BYTES) + view.getUint32(at + 20)
    const orderHash = isTyped && type === MESSAGE_TYPE_FIFO ? orderHashOf(view.getUint32(at + 56)) : 0
    const isPassedOn =
      isAddressedBy(view.getUint8(at + 3)) && isForMqtt?.(messages.subarray(at, at + size)) === true
    pointers.uint64(position + at).uint32(size)
    pointers
      .uint32(view.getUint32(at + 16))
      .uint32(orderHash)
      .uint8(isPassedOn ? type | STAGED_FOR_MQTT : type)
    at += size
  }
  return pointers.done()
}
