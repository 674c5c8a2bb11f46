/** The text that the lists of the MQTT and AMQP pages share. */
import { strings } from '../../kit/index.ts'

export const t = strings({
  en: {
    order: 'Order',
    byName: 'By name',
    byBacklog: 'By backlog',
    allMembers: 'All members',
    matches: (count: string) => `Matches: ${count}`,
    member: 'Member',
  },
  zh: {
    order: '排序',
    byName: '按名称',
    byBacklog: '按积压',
    allMembers: '全部成员',
    matches: (count) => `匹配数：${count}`,
    member: '成员',
  },
})
