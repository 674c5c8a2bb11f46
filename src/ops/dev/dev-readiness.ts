/** Takes a development cluster from having leaders to serving a client's first attempt. */
import { setTimeout as sleep } from 'node:timers/promises'
import { BrokerError } from '../../base/errors.ts'
import type { AdminCalls } from '../../rpc/generated/admin-types.ts'
import type { NameServerCalls } from '../../rpc/generated/namesrv-types.ts'
import { AdminClient, type CoverageListener } from '../clients/admin-client.ts'
import { openCliClient } from '../clients/connections.ts'
import { clientEndpoints, type DevShape, type DevTopic, namesrvEndpoint } from './dev-plan.ts'

const WAIT_MS_MAX = 60_000
const CALL_MS = 5_000
const RETRY_MS_MIN = 5
const RETRY_MS_MAX = 200

/** Waits until every member knows its leader and uses the newest format level. */
export async function awaitMembers(shape: DevShape, signal: AbortSignal): Promise<void> {
  for (const address of clientEndpoints(shape)) {
    await using client = openCliClient<AdminCalls>({ service: 'dledger.v1.Admin', address })
    await retry(async () => {
      const status = await client.call('DescribeMember', {}, { timeoutMs: CALL_MS, signal })
      if (status.leaderId === 0 || status.formatLevel < status.formatLevelKnown)
        throw new BrokerError('TIMEOUT', `${address} has no leader, or an old format level`)
    }, signal)
  }
}

/** A topic that exists stays as it is. */
export async function createTopics(
  shape: DevShape,
  topics: readonly DevTopic[],
  onCoverage: CoverageListener,
  signal: AbortSignal,
): Promise<void> {
  using client = new AdminClient(clientEndpoints(shape), onCoverage)
  for (const topic of topics) {
    await retry(async () => {
      await client.call('CreateTopic', topic).catch((error: unknown) => {
        if (!(error instanceof BrokerError) || error.code !== 'TOPIC_EXISTS') throw error
      })
    }, signal)
  }
}

/** Waits until the name server knows all members, leaders and `topics`. Throws if a topic has another type. */
export async function awaitRoutes(
  shape: DevShape,
  topics: readonly DevTopic[],
  signal: AbortSignal,
): Promise<void> {
  const address = namesrvEndpoint(shape)
  await using client = openCliClient<NameServerCalls>({ service: 'dledger.v1.NameServer', address })
  const options = { timeoutMs: CALL_MS, signal }
  await retry(async () => {
    const { groups } = await client.call('DescribeCluster', {}, options)
    const complete = groups.filter(
      ({ leaderId, liveness }) => leaderId !== 0 && liveness.every(({ silentMs }) => silentMs !== undefined),
    )
    if (complete.length < (shape.groups ?? 1))
      throw new BrokerError('TIMEOUT', 'not all members have registered with the name server')
  }, signal)
  for (const { name, messageType } of topics) {
    const routedType = await retry(async () => {
      const { topic } = await client.call('DescribeTopicRoute', { topic: name }, options)
      if (topic === null) throw new BrokerError('TIMEOUT', `the name server has no route for ${name}`)
      return topic.messageType
    }, signal)
    if (messageType !== undefined && routedType !== messageType)
      throw new BrokerError('CONFIG_INVALID', `--topic ${name}: the topic exists with another type`)
  }
}

async function retry<T>(attempt: () => Promise<T>, signal: AbortSignal): Promise<T> {
  const untilMs = performance.now() + WAIT_MS_MAX
  for (let pauseMs = RETRY_MS_MIN; ; pauseMs = Math.min(1.5 * pauseMs, RETRY_MS_MAX)) {
    try {
      return await attempt()
    } catch (error) {
      const isFinal =
        !(error instanceof BrokerError) || ['BAD_REQUEST', 'ILLEGAL_TOPIC', 'DISK_FULL'].includes(error.code)
      if (isFinal || performance.now() > untilMs) throw error
    }
    await sleep(pauseMs, undefined, { signal })
  }
}
