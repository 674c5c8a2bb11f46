/** This member's runtime values under RocketMQ's names. */
import { onCluster } from '../../../auth/permission.ts'
import { logIndex } from '../../../base/brand.ts'
import { GIB } from '../../../base/units.ts'
import { readStoredHeader } from '../../../broker/api/messages.ts'
import { PROGRAM_VERSION } from '../../../observe/version.ts'
import type { Handler } from '../api.ts'
import { SERVER_VERSION } from '../codec/command.ts'
import { RequestCode } from '../codes.ts'
import { type AdminContext, adminHandler, jsonReply } from './context.ts'
import { ALL_PULLS, EMPTY_PULLS, FOUND_PULLS, sendsUpTo } from './counters.ts'
import { ALL_GETS, ALL_PUTS } from './rates.ts'

const TPS_WINDOWS = ['tenSeconds', 'minute', 'tenMinutes'] as const
/** The names of the buckets of `RequestMeter.sendTimes`. */
const SEND_BUCKETS =
  '<=0ms 0~10ms 10~50ms 50~100ms 100~200ms 200~500ms 500ms~1s 1~2s 2~3s 3~4s 4~5s 5~10s 10s~'.split(' ')
/** Thread pools, locks and buffers that do not exist here. rocketmq-exporter discards the whole table if a key is absent. */
const ALWAYS_ZERO = [
  ...['send', 'pull', 'query', 'ack'].flatMap((pool) =>
    ['Size', 'Capacity', 'HeadWaitTimeMills'].map((part) => `${pool}ThreadPoolQueue${part}`),
  ),
  'pageCacheLockTimeMills',
  'getMessageEntireTimeMax',
  'dispatchMaxBuffer',
  'remainTransientStoreBufferNumbs',
  'startAcceptSendRequestTimeStamp',
]

export function runtimeHandlers(context: AdminContext): Handler[] {
  const status = adminHandler(
    RequestCode.GET_BROKER_RUNTIME_INFO,
    () => [onCluster('Get')],
    async () => {
      const values = Object.entries(await runtimeValues(context))
      return jsonReply({ table: new Map(values.map(([key, value]) => [key, String(value)])) })
    },
  )
  return [{ ...status, isStatus: true }]
}

async function runtimeValues(context: AdminContext): Promise<Record<string, string | number | boolean>> {
  const { broker, rates, clock } = context
  const earliestTime = await earliestStoreTime(context)
  const { storage, startedMono } = context.facts()
  const { role, term, commitIndex, durableIndex } = broker.log.status
  const { freeBytes, totalBytes } = broker.diskGuard.logSpace
  const uptimeMs = Math.round(clock.mono() - startedMono)
  const tps = (key: string): string =>
    TPS_WINDOWS.map((window) => rates.over(window, key).tps.toFixed(2)).join(' ')
  const { messagesIn, bytesIn } = broker.traffic.totals
  const diskRatio = (totalBytes > 0 ? 1 - freeBytes / totalBytes : 0).toFixed(4)
  const bytesAfter = (index: number): number => {
    const { log } = storage
    const next = logIndex(index + 1)
    return index < log.lastIndex && log.isIndexInMemory(next) ? log.end - log.positionOf(next) : 0
  }
  const [puts, gets] = [rates.totals(ALL_PUTS), rates.totals(ALL_GETS)]
  return {
    brokerVersion: SERVER_VERSION,
    brokerVersionDesc: `dledger-${PROGRAM_VERSION}`,
    brokerActive: broker.log.leading,
    bootTimestamp: clock.wall() - uptimeMs,
    runtime: `[ ${Math.floor(uptimeMs / 1_000)} seconds ]`,
    putTps: tps(ALL_PUTS),
    getTransferredTps: tps(ALL_GETS),
    // The spelling of RocketMQ 4.
    getTransferedTps: tps(ALL_GETS),
    getTotalTps: tps(ALL_PULLS),
    getFoundTps: tps(FOUND_PULLS),
    getMissTps: tps(EMPTY_PULLS),
    putMessageTimesTotal: messagesIn,
    putMessageSizeTotal: bytesIn,
    putMessageAverageSize: (bytesIn / Math.max(messagesIn, 1)).toFixed(2),
    ...sendTimes(context),
    msgPutTotalYesterdayMorning: puts.yesterday,
    msgPutTotalTodayMorning: puts.today,
    msgPutTotalTodayNow: puts.now,
    msgGetTotalYesterdayMorning: gets.yesterday,
    msgGetTotalTodayMorning: gets.today,
    msgGetTotalTodayNow: gets.now,
    commitLogMinOffset: broker.machine.floors.position,
    commitLogMaxOffset: storage.log.end,
    commitLogDiskRatio: diskRatio,
    consumeQueueDiskRatio: diskRatio,
    remainHowManyDataToFlush: `${bytesAfter(durableIndex)} B`,
    dispatchBehindBytes: Math.max(0, bytesAfter(broker.machine.appliedIndex) - bytesAfter(commitIndex)),
    commitLogDirCapacity: `Total : ${(totalBytes / GIB).toFixed(1)} GiB, Free : ${(freeBytes / GIB).toFixed(1)} GiB.`,
    earliestMessageTimeStamp: earliestTime ?? -1,
    delayedMessages: broker.machine.timers.count,
    openTransactions: broker.machine.transactionCounts.open,
    raftRole: role,
    raftTerm: term,
    raftCommitIndex: commitIndex,
    raftAppliedIndex: broker.machine.appliedIndex,
    ...Object.fromEntries(ALWAYS_ZERO.map((key) => [key, 0])),
  }
}

/** Reads one message: the first of its queue that has the lowest log position. */
async function earliestStoreTime({ broker: { machine, reader } }: AdminContext): Promise<number | undefined> {
  let oldest
  for (const number of [...machine.topics()].flatMap(({ queues }) => queues)) {
    const { minOffset, nextOffset } = machine.queue(number) ?? {}
    if (minOffset === undefined || minOffset === nextOffset) continue
    const position = (await reader.pointer(number, minOffset))?.position ?? Infinity
    if (position < (oldest?.position ?? Infinity)) oldest = { number, minOffset, position }
  }
  const stored = oldest && (await reader.read(oldest.number, oldest.minOffset))
  return (stored && readStoredHeader(stored))?.storedAtMs
}

/** The sends of the last minute by RocketMQ's buckets, and two percentiles that are interpolated within them. */
function sendTimes({ rates, requests }: AdminContext): Record<string, string> {
  const { histogram, maxMs } = requests.sendTimes
  const upTo = SEND_BUCKETS.map((_name, bucket) => rates.over('minute', sendsUpTo(bucket)).sum)
  const before = (bucket: number): number => upTo[bucket - 1] ?? 0
  const percentile = (share: number): string => {
    const rank = share * (upTo.at(-1) ?? 0)
    const bucket = upTo.findIndex((count) => count >= rank)
    const [low, high] = [
      histogram.bounds[bucket - 1] ?? 0,
      Math.min(histogram.bounds[bucket] ?? maxMs, maxMs),
    ]
    const within = rank === 0 ? 0 : (rank - before(bucket)) / (before(bucket + 1) - before(bucket))
    return (low + within * (high - low)).toFixed(2)
  }
  const counts = SEND_BUCKETS.map(
    (name, bucket) => `[${name}]:${Math.min(before(bucket + 1) - before(bucket), 2 ** 31 - 1)}`,
  )
  return {
    putMessageDistributeTime: counts.join(' '),
    putMessageEntireTimeMax: String(Math.ceil(maxMs)),
    putLatency99: percentile(0.99),
    putLatency999: percentile(0.999),
  }
}
