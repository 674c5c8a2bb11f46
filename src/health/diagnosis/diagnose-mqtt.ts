/** Derives the causes of the backlog of an MQTT session or share, which have no consumer group. Pure. */
import { countText } from '../../base/text/count-text.ts'
import type { MqttSessionDetail } from '../../rpc/generated/mqtt-types.ts'
import { condensed, type Finding, finding, NO_BACKLOG } from './finding.ts'

/** The subscriptions of each session are those in question. Returns at least one finding. */
export function diagnoseMqtt(lag: number, sessions: readonly MqttSessionDetail[]): Finding[] {
  const served = new Set(
    sessions.flatMap(({ session, subscriptions }) =>
      session?.connected === true ? subscriptions.map(({ filter }) => filter) : [],
    ),
  )
  const findings = sessions.flatMap((one) => [...sessionFindings(one, served)])
  if (findings.length > 0) return condensed(findings)
  if (lag === 0) return [NO_BACKLOG]
  return [
    finding(
      'slow',
      {
        en: 'Messages wait for a member of the share that has room.',
        zh: '消息正在等待有空闲的共享订阅成员。',
      },
      ['mqtt', 'filter', 'list'],
    ),
  ]
}

function* sessionFindings(
  { session, subscriptions }: MqttSessionDetail,
  served: ReadonlySet<string>,
): Generator<Finding> {
  if (session === null) return
  const { clientId, connected } = session
  const show = ['mqtt', 'session', 'show', clientId]
  for (const { filter, suspension, backlog, inFlight } of subscriptions) {
    if (suspension !== '')
      yield finding(
        'unreadable',
        {
          en: `The subscription of ${clientId} to ${filter} is suspended: ${suspension}`,
          zh: `${clientId} 对 ${filter} 的订阅已挂起：${suspension}`,
        },
        show,
      )
    else if (!served.has(filter))
      yield finding(
        'no-consumer',
        { en: `MQTT client ${clientId} is offline.`, zh: `MQTT 客户端 ${clientId} 已离线。` },
        show,
      )
    else if (connected && backlog + inFlight > 0)
      yield finding(
        'slow',
        {
          en: `MQTT client ${clientId} has ${backlog === 0 ? countText(inFlight, 'unacknowledged message') : `${inFlight} unacknowledged and ${countText(backlog, 'waiting message')}`} of ${filter}. If the lag does not fall, disconnect it, so that the messages are sent again.`,
          zh: `MQTT 客户端 ${clientId} 在 ${filter} 上有 ${inFlight} 条未确认${backlog === 0 ? '' : `、${backlog} 条等待中`}的消息。如果数量不下降，请断开其连接以重新发送。`,
        },
        show,
        ['mqtt', 'session', 'disconnect', clientId],
      )
  }
}
