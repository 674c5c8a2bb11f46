/**
 * The answers of the write-only alias to tools. A tool asks every broker name in a route and adds up the answers, so the
 * alias reports nothing: its queues are those of the real name. Pure.
 */
import type { Command, Reply } from '../codec/command.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import type { Call, EntryCall, Handler } from '../api.ts'
import { success } from '../names/name-requests.ts'

const NO_RATE = { sum: 0, tps: 0, avgpt: 0 }

const EMPTY_ANSWERS: ReadonlyMap<number, Reply> = new Map([
  [
    RequestCode.QUERY_MESSAGE,
    { code: ResponseCode.QUERY_NOT_FOUND, remark: 'a write-only alias holds no messages' },
  ],
  [RequestCode.GET_TOPIC_STATS_INFO, success({ offsetTable: {} })],
  [RequestCode.GET_CONSUME_STATS, success({ consumeTps: 0, offsetTable: {} })],
  [RequestCode.QUERY_CONSUME_TIME_SPAN, success({ consumeTimeSpanSet: [] })],
  [RequestCode.INVOKE_BROKER_TO_RESET_OFFSET, success({ offsetTable: {} })],
  [
    RequestCode.VIEW_BROKER_STATS_DATA,
    success({ statsMinute: NO_RATE, statsHour: NO_RATE, statsDay: NO_RATE }),
  ],
])

/** The same handlers, except that those of tools answer empty on the alias listener. Permissions still apply. */
export function withAliasAnswers(handlers: readonly Handler[]): Handler[] {
  return handlers.map((handler): Handler => {
    const empty = EMPTY_ANSWERS.get(handler.code)
    if (empty === undefined || handler.at === 'member' || handler.at === 'service') return handler
    if (handler.at === 'entry') {
      return {
        ...handler,
        handle: (call: EntryCall, command: Command) =>
          call.listener === 'alias' ? empty : handler.handle(call, command),
      }
    }
    return {
      ...handler,
      handle: (call: Call, command: Command) =>
        call.listener === 'alias' ? empty : handler.handle(call, command),
    }
  })
}
