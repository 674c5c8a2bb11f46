/** The text that the lists of the MQTT and AMQP pages share. */
import { strings } from '../../kit/index.ts'

export const t = strings({
  en: {
    order: 'Order',
    byName: 'By name',
    byBacklog: 'Most waiting',
    lag: 'Lag',
    waiting: 'Waiting',
    inFlight: 'In flight',
    lagParts: (waiting: string, inFlight: string) => `${waiting} waiting, ${inFlight} in flight`,
    allMembers: 'All members',
    matches: (count: string) => `Matches: ${count}`,
    member: 'Member',
  },
  zh: {
    order: '排序',
    byName: '按名称',
    byBacklog: '按待投递数',
    lag: '堆积量',
    waiting: '待投递',
    inFlight: '处理中',
    lagParts: (waiting, inFlight) => `${waiting} 条待投递，${inFlight} 条处理中`,
    allMembers: '全部成员',
    matches: (count) => `匹配数：${count}`,
    member: '成员',
  },
})
