/** Exports the oldest dead letters of a group to a file, page by page. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { deadLetterExportView } from '../../../server/views/messages/dead-letters.ts'
import { FormDialog, formatBytes, formatNumber, Segmented, toast, view } from '../../kit/index.ts'
import { download } from '../messages/download.ts'
import { type ExportFormat, exportHeader, exportLine } from './export-format.ts'
import { t } from './strings.ts'

/** The browser holds the whole file in memory. */
const EXPORT_MESSAGES_MAX = 10_000
const EXPORT_BYTES_MAX = 128 * 1024 * 1024

interface Export {
  readonly parts: readonly BlobPart[]
  readonly count: number
  readonly truncated: boolean
}

export function ExportDialog({
  group,
  onClose,
}: {
  readonly group: string
  readonly onClose: () => void
}): JSX.Element {
  const [format, setFormat] = useState<ExportFormat>('csv')
  const [progress, setProgress] = useState<number | undefined>(undefined)
  const submit = async (): Promise<void> => {
    const { parts, count, truncated } = await collect(group, format, setProgress)
    download(`dead-letters-${group}${truncated ? '-partial' : ''}.${format}`, parts)
    if (truncated) toast(t.exportTruncated(formatNumber(count)), 'warn')
    else toast(t.exported(count))
  }
  const options = [
    { value: 'csv', label: 'CSV' },
    { value: 'ndjson', label: 'NDJSON' },
  ] as const
  return (
    <FormDialog title={t.exportTitle(group)} submitLabel={t.download} onSubmit={submit} onClose={onClose}>
      <div class="row">
        <Segmented<ExportFormat> label={t.format} value={format} options={options} onChange={setFormat} />
      </div>
      <p>{format === 'csv' ? t.csvHint : t.ndjsonHint}</p>
      <p class="muted">{t.exportLimit(formatNumber(EXPORT_MESSAGES_MAX), formatBytes(EXPORT_BYTES_MAX))}</p>
      {progress !== undefined && <p role="status">{t.readSoFar(formatNumber(progress))}</p>}
    </FormDialog>
  )
}

async function collect(
  group: string,
  format: ExportFormat,
  onProgress: (count: number) => void,
): Promise<Export> {
  const parts: BlobPart[] = [exportHeader(format)]
  const encoder = new TextEncoder()
  let count = 0
  let bytes = 0
  let cursor = ''
  do {
    const page = await view<typeof deadLetterExportView>('dead-letter-export', { group, cursor })
    for (const message of page.messages) {
      const line = encoder.encode(exportLine(format, message))
      bytes += line.byteLength
      if (count === EXPORT_MESSAGES_MAX || bytes > EXPORT_BYTES_MAX) return { parts, count, truncated: true }
      parts.push(line)
      count++
    }
    onProgress(count)
    cursor = page.next
  } while (cursor !== '')
  return { parts, count, truncated: false }
}
