/** The text of the Dead letters page. */
import { formatNumber, strings } from '../../kit/index.ts'

export const t = strings({
  en: {
    title: 'Dead letters',
    description: 'Messages that a consumer group failed to consume in all of its attempts.',
    groupDescription: 'Oldest first. Redrive the selected dead letters, all up to a row, or all.',
    group: 'Consumer group',
    groups: 'Consumer groups with dead letters',
    searchGroups: 'Search groups',
    none: 'No dead letters',
    noMore: 'No dead letters on this page',
    count: letters,
    originalTopic: 'Original topic',
    redrive: 'Redrive',
    redriveAll: 'Redrive all',
    redriveSelected: 'Redrive selected',
    select: (place: string) => `Select the dead letter at ${place}`,
    redriveSelectedBody: (count: number, group: string) =>
      `This moves ${letters(count)} back to ${group}, with the attempts reset. The other dead letters stay, and other consumer groups are not affected. It cannot be undone.`,
    redriveUpTo: 'Redrive up to this one',
    redriveTitle: (count: number) => `Redrive ${letters(count)}?`,
    redriveBody: (count: number, group: string) =>
      `This moves ${letters(count)} from the head of the dead-letter queue back to ${group}, with the attempts reset. Other consumer groups are not affected. It cannot be undone.`,
    through: 'Redeliver through topic',
    throughHint:
      'Optional. Another topic that the group consumes, for example if the original one was deleted.',
    movedSoFar: (moved: string, count: string) => `Redriven so far: ${moved} of ${count}`,
    redriven: (count: number, group: string) => `Redrove ${letters(count)} to ${group}`,
    export: 'Export',
    exportTitle: (group: string) => `Export the dead letters of ${group}`,
    format: 'Format',
    download: 'Download',
    csvHint:
      'For spreadsheets. A cell that could be a formula gets a leading apostrophe, and a binary body is Base64, as the bodyEncoding column states.',
    ndjsonHint:
      'One JSON object a line, with every value unchanged. A binary body is Base64, as the bodyEncoding field states.',
    exportLimit: (count: string, size: string) =>
      `A file holds the oldest ${count} dead letters or ${size} at most. Exporting removes nothing.`,
    readSoFar: (count: string) => `Read so far: ${count}`,
    exported: (count: number) => `Exported ${letters(count)}`,
    exportTruncated: (count: string) =>
      `The export reached its limit. The file has only the oldest ${count} dead letters.`,
  },
  zh: {
    title: '死信',
    description: '消费者组用尽重试次数仍未消费成功的消息。',
    groupDescription: '最早的在前。可重投所选死信、重投至某一行，或全部重投。',
    group: '消费者组',
    groups: '有死信的消费者组',
    searchGroups: '搜索消费者组',
    none: '没有死信',
    noMore: '本页没有死信',
    count: (count) => `${formatNumber(count)} 条死信`,
    originalTopic: '原主题',
    redrive: '重投',
    redriveAll: '全部重投',
    redriveSelected: '重投所选',
    select: (place) => `选择位于 ${place} 的死信`,
    redriveSelectedBody: (count, group) =>
      `所选的 ${formatNumber(count)} 条死信将重新投递给 ${group}，重试次数清零。其余死信保留，其他消费者组不受影响。此操作无法撤销。`,
    redriveUpTo: '重投至此条',
    redriveTitle: (count) => `重投 ${formatNumber(count)} 条死信？`,
    redriveBody: (count, group) =>
      `死信队列头部的 ${formatNumber(count)} 条死信将重新投递给 ${group}，重试次数清零。其他消费者组不受影响。此操作无法撤销。`,
    through: '通过其他主题重投',
    throughHint: '可选。该组消费的另一个主题，例如原主题已被删除时。',
    movedSoFar: (moved, count) => `已重投 ${moved} 条，共 ${count} 条`,
    redriven: (count, group) => `已将 ${formatNumber(count)} 条死信重投给 ${group}`,
    export: '导出',
    exportTitle: (group) => `导出 ${group} 的死信`,
    format: '格式',
    download: '下载',
    csvHint:
      '适用于电子表格。可能被当作公式的单元格会加上前导单引号；二进制消息体以 Base64 表示，见 bodyEncoding 列。',
    ndjsonHint: '每行一个 JSON 对象，所有值保持原样。二进制消息体以 Base64 表示，见 bodyEncoding 字段。',
    exportLimit: (count, size) => `文件最多包含最早的 ${count} 条死信或 ${size}。导出不会删除任何消息。`,
    readSoFar: (count) => `已读取 ${count} 条`,
    exported: (count) => `已导出 ${formatNumber(count)} 条死信`,
    exportTruncated: (count) => `导出已达上限，文件仅包含最早的 ${count} 条死信。`,
  },
})

function letters(count: number): string {
  return `${formatNumber(count)} dead letter${count === 1 ? '' : 's'}`
}
