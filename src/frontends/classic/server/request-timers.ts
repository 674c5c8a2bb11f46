/** Classifies Remoting requests and responses for the request metrics. */
import type { Processor, RequestMeter, RequestTimer } from '../../../observe/request-meter.ts'
import type { Command } from '../api.ts'
import { ONE_WAY_FLAG } from '../codec/command.ts'
import { RequestCode, requestName, ResponseCode } from '../codes.ts'
import type { Answer } from './status.ts'

/** Stands for every request code without a handler, so that clients cannot create series. */
export const UNSUPPORTED = -1

const PROCESSORS: ReadonlyMap<number, Processor> = new Map([
  [RequestCode.SEND_MESSAGE, 'send'],
  [RequestCode.SEND_MESSAGE_V2, 'send'],
  [RequestCode.SEND_BATCH_MESSAGE, 'send'],
  [RequestCode.CONSUMER_SEND_MSG_BACK, 'send'],
  [RequestCode.RECALL_MESSAGE, 'send'],
  [RequestCode.PULL_MESSAGE, 'pull'],
  [RequestCode.LITE_PULL_MESSAGE, 'pull'],
  [RequestCode.QUERY_MESSAGE, 'query_message'],
  [RequestCode.VIEW_MESSAGE_BY_ID, 'query_message'],
  [RequestCode.HEART_BEAT, 'heartbeat'],
  [RequestCode.UNREGISTER_CLIENT, 'client_manager'],
  [RequestCode.CHECK_CLIENT_CONFIG, 'client_manager'],
  [RequestCode.END_TRANSACTION, 'transaction'],
  [RequestCode.GET_CONSUMER_LIST_BY_GROUP, 'consumer_manager'],
  [RequestCode.QUERY_CONSUMER_OFFSET, 'consumer_manager'],
  [RequestCode.UPDATE_CONSUMER_OFFSET, 'consumer_manager'],
  [RequestCode.SEND_REPLY_MESSAGE, 'reply'],
  [RequestCode.SEND_REPLY_MESSAGE_V2, 'reply'],
])
const RESPONSE_NAMES = new Map<number, string>(
  Object.entries(ResponseCode).map(([name, code]) => [code, name]),
)

export class RequestTimers {
  readonly #meter: RequestMeter
  readonly #timers = new Map<number, RequestTimer>()

  constructor(meter: RequestMeter) {
    this.#meter = meter
  }

  /** `code` has a handler or is `UNSUPPORTED`. */
  begin(code: number): RequestTimer {
    let timer = this.#timers.get(code)
    if (timer === undefined) {
      const name = code === UNSUPPORTED ? 'unsupported' : requestName(code)
      const processor = PROCESSORS.get(code) ?? 'admin'
      timer = this.#meter.timer({
        protocol: 'remoting',
        name,
        processor,
        isLongPolling: processor === 'pull',
      })
      this.#timers.set(code, timer)
    }
    timer.begin()
    return timer
  }

  end(timer: RequestTimer, command: Command, reply: Answer, elapsedMs: number): void {
    if (reply === 'silence') return timer.end('process_request_failed', 'NONE', elapsedMs)
    const result = (command.flag & ONE_WAY_FLAG) === 0 ? 'success' : 'oneway'
    timer.end(result, RESPONSE_NAMES.get(reply.code) ?? 'UNKNOWN', elapsedMs)
  }
}
