/** Shows a body as JSON, text or hexadecimal, one part at a time, and copies or saves all of it. */
import { ChevronLeft, ChevronRight, Download } from 'lucide-preact'
import type { JSX } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import { Badge, Button, CodeBlock, CopyButton, formatBytes, Notice, Segmented } from '../../kit/index.ts'
import { decodeBase64, hexDump, indentJson, sliceText, textOf } from './body-format.ts'
import { download } from './download.ts'
import { t } from './strings.ts'
import './messages.css'

const PART_CHARACTERS = 65_536
const PART_BYTES = 8_192

type Format = 'json' | 'text' | 'hex'

export interface BodyViewerProps {
  /** Base64. */
  readonly bytes: string
  readonly compression?: string
  readonly isCompressed?: boolean
  /** The name of the saved file, without an extension. */
  readonly name: string
}

/** Starts in the most readable format that the body has. */
export function BodyViewer(props: BodyViewerProps): JSX.Element {
  const { compression = '', isCompressed = false } = props
  const { bytes, text, json } = useMemo(() => decode(props.bytes), [props.bytes])
  const best: Format = json === undefined ? (text === undefined ? 'hex' : 'text') : 'json'
  const [{ format, part }, setShown] = useState<{ format: Format; part: number }>({ format: best, part: 0 })
  if (bytes.length === 0) return <p class="muted">{t.emptyBody}</p>

  const source = format === 'json' ? (json ?? '') : format === 'text' ? (text ?? lossyText(bytes)) : undefined
  const parts = Math.ceil(source === undefined ? bytes.length / PART_BYTES : source.length / PART_CHARACTERS)
  const shown =
    source === undefined
      ? hexDump(bytes, part * PART_BYTES, (part + 1) * PART_BYTES)
      : sliceText(source, part * PART_CHARACTERS, (part + 1) * PART_CHARACTERS)
  const options = [
    ...(json === undefined ? [] : [{ value: 'json', label: 'JSON' } as const]),
    { value: 'text', label: t.text } as const,
    { value: 'hex', label: t.hex } as const,
  ]
  const extension = { json: 'json', text: 'txt', hex: 'bin' }[best]
  return (
    <div class={`stack body-viewer body-${format}`}>
      <div class="row">
        <Segmented<Format>
          label={t.format}
          value={format}
          options={options}
          onChange={(next) => setShown({ format: next, part: 0 })}
        />
        <span class="muted">{formatBytes(bytes.length)}</span>
        {text === undefined && <Badge>{t.binary}</Badge>}
        {compression !== '' && !isCompressed && <Badge tone="info">{t.decompressed(compression)}</Badge>}
        <span class="spacer" />
        <CopyButton value={text ?? props.bytes} label={text === undefined ? t.copyBase64 : t.copyBody} />
        <Button
          variant="ghost"
          size="small"
          icon={Download}
          label={t.download}
          onClick={() => download(`${props.name}.${extension}`, [bytes])}
        />
      </div>
      {isCompressed && <Notice tone="warn">{t.stillCompressed}</Notice>}
      <CodeBlock key={`${format} ${part}`} value={shown} />
      {parts > 1 && (
        <div class="row">
          <span class="spacer" />
          <span class="muted">{t.part(part + 1, parts)}</span>
          <Button
            size="small"
            icon={ChevronLeft}
            label={t.previousPart}
            disabled={part === 0}
            onClick={() => setShown({ format, part: part - 1 })}
          />
          <Button
            size="small"
            icon={ChevronRight}
            label={t.nextPart}
            disabled={part === parts - 1}
            onClick={() => setShown({ format, part: part + 1 })}
          />
        </div>
      )}
    </div>
  )
}

function decode(base64: string): {
  bytes: Uint8Array<ArrayBuffer>
  text: string | undefined
  json: string | undefined
} {
  const bytes = decodeBase64(base64)
  const text = textOf(bytes)
  return { bytes, text, json: text === undefined ? undefined : indentJson(text) }
}

function lossyText(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes)
}
