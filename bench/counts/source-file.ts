/** Finds the module that a function of a bundle came from. */
import { existsSync, readFileSync } from 'node:fs'
import { SourceMap, type SourceMapPayload } from 'node:module'

const bundles = new Map<string, { readonly map: SourceMap; readonly lineStarts: readonly number[] }>()

/** `place` is `URL#OFFSET`. Returns the URL if the script has no source map. */
export function sourceFileOf(place: string): string {
  const [url = '', offset] = place.split('#')
  if (!bundles.has(url) && url.startsWith('file:') && existsSync(new URL(`${url}.map`))) {
    const map = new SourceMap(JSON.parse(readFileSync(new URL(`${url}.map`), 'utf8')) as SourceMapPayload)
    const lineStarts = Array.from(readFileSync(new URL(url), 'utf8').matchAll(/^/gm), ({ index }) => index)
    bundles.set(url, { map, lineStarts })
  }
  const bundle = bundles.get(url)
  if (bundle === undefined) return url
  const line = bundle.lineStarts.findLastIndex((start) => start <= Number(offset))
  const entry = bundle.map.findEntry(line, Number(offset) - (bundle.lineStarts[line] ?? 0))
  return 'originalSource' in entry ? entry.originalSource.replace(/^(?:\.\.\/)+/, '') : url
}
