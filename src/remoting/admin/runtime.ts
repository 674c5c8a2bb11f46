/** This member's runtime values and configuration under RocketMQ's names. Configuration is never changed remotely. */
import { onCluster } from '../../auth/permission.ts'
import { readStoredHeader } from '../../broker/machine/queue/stored-message.ts'
import { PROGRAM_VERSION } from '../../observe/version.ts'
import type { Handler } from '../api.ts'
import { SERVER_VERSION } from '../codec/command.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { type AdminContext, adminHandler, jsonReply } from './context.ts'
import { ALL_GETS, ALL_PUTS } from './rates.ts'

const GIB = 2 ** 30
/** `clusterList` prints these, and would print "null". No request waits for a thread pool or a lock here. */
const ABSENT_QUEUES = [
  'sendThreadPoolQueueSize',
  'sendThreadPoolQueueHeadWaitTimeMills',
  'pullThreadPoolQueueSize',
  'pullThreadPoolQueueHeadWaitTimeMills',
  'ackThreadPoolQueueSize',
  'ackThreadPoolQueueHeadWaitTimeMills',
  'pageCacheLockTimeMills',
]

export function runtimeHandlers(context: AdminContext): Handler[] {
  const reads = () => [onCluster('Get')]
  const status = adminHandler(RequestCode.GET_BROKER_RUNTIME_INFO, reads, async () => {
    const values = Object.entries(await runtimeValues(context)).filter(([, value]) => value !== undefined)
    return jsonReply({ table: new Map(values.map(([key, value]) => [key, String(value)])) })
  })
  return [
    { ...status, isStatus: true },
    adminHandler(RequestCode.GET_BROKER_CONFIG, reads, () => {
      const lines = Object.entries(configuration(context)).map(([key, value]) => `${key}=${value}\n`)
      return { code: ResponseCode.SUCCESS, body: Buffer.from(lines.join('')) }
    }),
    adminHandler(
      RequestCode.UPDATE_BROKER_CONFIG,
      () => [],
      () => ({
        code: ResponseCode.REQUEST_CODE_NOT_SUPPORTED,
        remark: "the configuration cannot be changed remotely: edit the member's file",
      }),
    ),
  ]
}

async function runtimeValues(
  context: AdminContext,
): Promise<Record<string, string | number | boolean | undefined>> {
  const { broker, rates, clock } = context
  const { storage, startedMono } = context.facts()
  const { role, term, commitIndex } = broker.log.status
  const { freeBytes, totalBytes } = broker.diskGuard.space
  const uptimeMs = Math.round(clock.mono() - startedMono)
  const tps = (key: string): string => rates.over('minute', key).tps.toFixed(2)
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
    msgPutTotalYesterdayMorning: puts.yesterday,
    msgPutTotalTodayMorning: puts.today,
    msgPutTotalTodayNow: puts.now,
    msgGetTotalYesterdayMorning: gets.yesterday,
    msgGetTotalTodayMorning: gets.today,
    msgGetTotalTodayNow: gets.now,
    commitLogMinOffset: broker.machine.floors.position,
    commitLogMaxOffset: storage.log.end,
    commitLogDiskRatio: totalBytes > 0 ? (1 - freeBytes / totalBytes).toFixed(4) : undefined,
    commitLogDirCapacity: `Total : ${(totalBytes / GIB).toFixed(1)} GiB, Free : ${(freeBytes / GIB).toFixed(1)} GiB.`,
    earliestMessageTimeStamp: await earliestStoreTime(context),
    delayedMessages: broker.machine.timers.count,
    openTransactions: broker.machine.transactionCounts.open,
    raftRole: role,
    raftTerm: term,
    raftCommitIndex: commitIndex,
    raftAppliedIndex: broker.machine.appliedIndex,
    ...Object.fromEntries(ABSENT_QUEUES.map((key) => [key, 0])),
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

/** Only settings that have a RocketMQ name, and no path or secret. */
function configuration({
  facts,
  broker: { settings },
}: AdminContext): Record<string, string | number | boolean> {
  const { config, securityModes } = facts()
  return {
    brokerClusterName: config.cluster,
    brokerName: config.group,
    namesrvAddr: config.nameServers.join(';'),
    enableDLegerCommitLog: true,
    dLegerGroup: config.group,
    flushDiskType: 'SYNC_FLUSH',
    fileReservedTime: settings.value('retention.hours'),
    autoCreateTopicEnable: settings.isOn('remoting.autoCreateTopics'),
    autoCreateSubscriptionGroup: settings.isOn('groups.autoCreate'),
    messageDelayLevel: (config.remoting?.delayLevels ?? []).map((ms) => `${ms / 1_000}s`).join(' '),
    authenticationEnabled: securityModes.authMode === 'enforce',
    authorizationEnabled: securityModes.authMode === 'enforce',
  }
}
