/** Renders the pages of the manual that the console links to. They load only files of the console. */
import { readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import Slugger from 'github-slugger'
import { Marked } from 'marked'
import { manualPages, ROOT } from './setup.mjs'

/**
 * The HTML of each page, by its path in the console's directory.
 * @param {{ script: string, style: string, icon: string }} assets Paths in the console's directory.
 * @returns {Map<string, string>}
 */
export function renderManual(assets) {
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
  const pages = manualPages()
  return new Map(
    pages.map((page) => {
      const { title, body } = render(page, pages)
      const html = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title} · dledger</title>
<link rel="icon" type="image/svg+xml" href="../../${assets.icon}">
<link rel="stylesheet" href="../../${assets.style}">
<script type="module" src="../../${assets.script}"></script>
</head>
<body>
<header><a href="../../">Console</a><span>Manual of dledger ${version}</span></header>
<main>
${body}</main>
</body>
</html>
`
      return [page.replace(/^docs\/(.+)\.md$/, 'manual/$1.html'), html]
    }),
  )
}

/** Headings get the anchors that GitHub gives them. A link to a file that is not among `pages` becomes text. */
function render(page, pages) {
  const slugger = new Slugger()
  let title
  const renderer = {
    heading({ tokens, depth }) {
      const text = this.parser.parseInline(tokens, this.parser.textRenderer)
      title ??= text.replaceAll('&', '&amp;').replaceAll('<', '&lt;')
      return `<h${depth} id="${slugger.slug(text)}">${this.parser.parseInline(tokens)}</h${depth}>\n`
    },
    link({ href, tokens }) {
      if (/^(?:https?:|#)/.test(href)) return false
      const label = this.parser.parseInline(tokens)
      const target = posix.join(posix.dirname(page), href.split('#')[0])
      return pages.includes(target)
        ? `<a href="${href.replace('.md', '.html')}">${label}</a>`
        : `<span title="${target}">${label}</span>`
    },
    image({ tokens }) {
      return this.parser.parseInline(tokens)
    },
  }
  // The comments mark generated text. Markdown would not be rendered in a line that begins with one.
  const text = readFileSync(join(ROOT, page), 'utf8').replaceAll(/<!--.*?-->/g, '')
  const body = new Marked({ gfm: true, renderer }).parse(text, { async: false })
  return { title, body }
}
