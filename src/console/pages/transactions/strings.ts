/** The text of the Transactions page. */
import { strings } from '../../kit/index.ts'

export const t = strings({
  en: {
    title: 'Transactions',
    description: 'Transactional messages that their producers have neither committed nor rolled back.',
    id: 'Transaction id',
    open: 'Open',
    openHint: 'In all topics, including parked ones',
    parked: 'Parked',
    parkedHint: 'No longer checked with a producer',
    parkedSince: 'Parked since',
    opened: 'Opened',
    nextCheck: 'Next check',
    checks: 'Checks',
    none: 'No open transactions',
    noneParked: 'No parked transactions',
    commit: 'Commit',
    rollback: 'Roll back',
    commitTitle: 'Commit this transaction?',
    rollbackTitle: 'Roll back this transaction?',
    commitBody: (id: string, topic: string) =>
      `The message of ${id} is delivered to the consumers of ${topic}. Commit only if the producer's local transaction succeeded. This cannot be undone.`,
    rollbackBody: (id: string, topic: string) =>
      `The message of ${id} is discarded and never reaches ${topic}. This cannot be undone.`,
    committed: 'Transaction committed',
    rolledBack: 'Transaction rolled back',
  },
  zh: {
    title: '事务',
    description: '生产者尚未提交或回滚的事务消息。',
    id: '事务 ID',
    open: '未结束',
    openHint: '所有主题，含已挂起的事务',
    parked: '已挂起',
    parkedHint: '不再向生产者回查',
    parkedSince: '挂起时间',
    opened: '开始时间',
    nextCheck: '下次回查',
    checks: '回查次数',
    none: '没有未结束的事务',
    noneParked: '没有已挂起的事务',
    commit: '提交',
    rollback: '回滚',
    commitTitle: '提交该事务？',
    rollbackTitle: '回滚该事务？',
    commitBody: (id, topic) =>
      `事务 ${id} 的消息将投递给 ${topic} 的消费者。请仅在生产者的本地事务已成功时提交。此操作无法撤销。`,
    rollbackBody: (id, topic) => `事务 ${id} 的消息将被丢弃，不会进入 ${topic}。此操作无法撤销。`,
    committed: '事务已提交',
    rolledBack: '事务已回滚',
  },
})
