/** The names of the states and events in a trace, by their values in `dledger.v1.Query`. */
import { strings } from '../../kit/index.ts'

export const stateNames = strings({
  en: {
    waiting: 'Waiting',
    inFlight: 'In flight',
    visible: 'Awaiting retry',
    done: 'Done',
    dead: 'Dead letter',
    committed: 'Offset committed',
    uncommitted: 'Offset not committed',
    retrying: 'Retrying',
  },
  zh: {
    waiting: '待投递',
    inFlight: '处理中',
    visible: '等待重试',
    done: '已完成',
    dead: '死信',
    committed: '位点已提交',
    uncommitted: '位点未提交',
    retrying: '重试中',
  },
})

export const eventNames = strings({
  en: {
    stored: 'Stored',
    delivered: 'Delivered',
    repeated: 'Receive repeated',
    acked: 'Acknowledged',
    changed: 'Invisible time changed',
    renewed: 'Invisible time renewed',
    released: 'Released',
    failed: 'Failed',
    rejected: 'Rejected',
    expired: 'Expired',
    dead: 'Dead-lettered',
    reset: 'Offsets reset',
    committed: 'Offset committed',
    sentBack: 'Sent back for a retry',
    deduplicated: 'Repeated send dropped',
  },
  zh: {
    stored: '已存储',
    delivered: '已投递',
    repeated: '重复接收',
    acked: '已确认',
    changed: '不可见时间已修改',
    renewed: '不可见时间已续期',
    released: '已释放',
    failed: '消费失败',
    rejected: '已拒绝',
    expired: '已过期',
    dead: '已转为死信',
    reset: '位点已重置',
    committed: '位点已提交',
    sentBack: '已退回重试',
    deduplicated: '重复发送已去重',
  },
})
