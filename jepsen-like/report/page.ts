/** The shared layout of the self-contained HTML reports. Pure. */
import type { Verdict } from '../verdict.ts'

const COLOURS = { true: '#1a7f37', false: '#cf222e', unknown: '#9a6700' } as const

/** `body` is HTML. */
export function page(verdict: Verdict, body: string): string {
  return `<!doctype html>
<meta charset="utf-8">
<title>run: ${String(verdict)}</title>
<style>
body { font: 14px system-ui, sans-serif; margin: 2em; color: #1f2328 }
pre { background: #f6f8fa; padding: 1em; overflow: auto }
svg { display: block; margin: 1em 0 } text { font: 12px system-ui, sans-serif }
td { border-top: 1px solid #d0d7de; padding: 0.4em 1em 0.4em 0; vertical-align: top }
</style>
<h1>verdict: ${coloured(verdict)}</h1>
${body}
`
}

/** A table row: a verdict, a link to its details, and a description. */
export interface Row {
  readonly verdict: Verdict
  readonly name: string
  /** A path relative to this page, or empty for no link. */
  readonly link: string
  readonly words: readonly string[]
}

export function table(rows: readonly Row[]): string {
  const lines = rows.map(({ verdict, name, link, words }) => {
    const title = link === '' ? escaped(name) : `<a href="${escaped(link)}">${escaped(name)}</a>`
    return `<tr><td>${coloured(verdict)}<td>${title}<td>${words.map(escaped).join('<br>')}`
  })
  return `<table>${lines.join('\n')}</table>`
}

function coloured(verdict: Verdict): string {
  return `<span style="color: ${COLOURS[String(verdict) as keyof typeof COLOURS]}">${String(verdict)}</span>`
}

export function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('"', '&quot;')
}
