/** Markdown helpers for the pages that `npm run generate` updates. */

/** Puts each text between `<!-- generated: NAME -->` and `<!-- end -->`. Throws when a marker is missing. */
export function withGenerated(page: string, texts: Readonly<Record<string, string>>): string {
  return Object.entries(texts).reduce((result, [name, text]) => {
    const marker = `<!-- generated: ${name} -->`
    const start = result.indexOf(marker)
    const end = result.indexOf('<!-- end -->', start)
    if (start === -1 || end === -1) throw new Error(`the page lacks ${marker} or its end`)
    return `${result.slice(0, start)}${marker}\n\n${text}\n\n${result.slice(end)}`
  }, page)
}

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`
  return [line(head), `|${'---|'.repeat(head.length)}`, ...rows.map(line)].join('\n')
}
