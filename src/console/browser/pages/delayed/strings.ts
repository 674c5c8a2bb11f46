/** The text of the Delayed messages page. */
import { strings } from '../../kit/index.ts'

export const t = strings({
  en: {
    title: 'Delayed messages',
    description: 'Messages that wait for their delivery time.',
    topicDescription: 'Pending delayed messages, in the order in which they are due.',
    topic: 'Topic',
    topics: 'Topics with pending messages',
    searchTopics: 'Search topics',
    pending: 'Pending',
    size: 'Size',
    due: 'Due',
    nextDue: 'Next due',
    none: 'No pending delayed messages',
    noneSoFar: 'None among the messages examined so far. The next page continues the search.',
    truncated:
      'Only the 100,000 messages that are due first in each broker group were counted. Topics whose messages are due later can be missing.',
  },
  zh: {
    title: '延时消息',
    description: '正在等待投递时间的消息。',
    topicDescription: '待投递的延时消息，按投递时间排序。',
    topic: '主题',
    topics: '有待投递消息的主题',
    searchTopics: '搜索主题',
    pending: '待投递',
    size: '大小',
    due: '投递时间',
    nextDue: '下次投递',
    none: '没有待投递的延时消息',
    noneSoFar: '已检查的消息中没有该主题的消息，可在下一页继续。',
    truncated: '每个 Broker 组只统计了最先到期的 100,000 条消息，消息到期较晚的主题可能未列出。',
  },
})
