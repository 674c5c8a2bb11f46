/** Links, anchors and repository paths in the Markdown files, and the pages that source files cite, all exist. */
import { readdirSync } from 'node:fs'
import { posix } from 'node:path'
import { expect, test } from 'vitest'
import { filesBelow, has, textOf } from '../support/tree.ts'

const DIRECTORIES = [
  '.ci',
  'bench',
  'bin',
  'deploy',
  'docs',
  'examples',
  'harness',
  'jepsen-like',
  'proto',
  'scripts',
  'src',
  'test',
]
const SOURCE_FILE = /\.(?:[cm]?[jt]s|proto|peggy|txt|py|go|rs|java|ya?ml)$|\/[^./]+$/

const FENCED_BLOCK = /^ *```[\s\S]*?^ *```/gm
const CODE_SPAN = /`[^`]+`/g
/** A word that starts with a top-level directory. It includes wildcards and placeholders, so that those can be skipped. */
const REPOSITORY_PATH = new RegExp(
  `(?<![\\w./-])(?:${DIRECTORIES.join('|').replaceAll('.', '\\.')})/[\\w./*<{-]*`,
  'g',
)
/** A path below `docs`, or a Markdown file below `src`, with an optional anchor. */
const CITED_PAGE = /(?<![\w./-])(?:docs\/[\w./#-]*\w|src\/[\w./-]*\.md(?:#[\w-]+)?)/g

const files = [...readdirSync(new URL('../..', import.meta.url)).filter(isPage), ...filesBelow(DIRECTORIES)]
const pages = files.filter(isPage)

test('every relative link in a Markdown file leads to a file and a heading', () => {
  expect(pages).toContain('README.md')
  expect(findInFiles(pages, brokenLinks)).toEqual([])
})

test('a page that the package installs links only to files that it installs', () => {
  const { files: listed } = JSON.parse(textOf('package.json')) as { files: string[] }
  // npm always packs these.
  const installed = [...listed, 'package.json', 'LICENSE', 'README.md', 'README.zh-CN.md']
  const isInstalled = (path: string): boolean => installed.some((one) => `${path}/`.startsWith(`${one}/`))
  const missing = (text: string, page: string): string[] =>
    linksOf(text).filter((link) => !isInstalled(targetOf(link, page).replace(/#.*/, '')))
  expect(findInFiles(pages.filter(isInstalled), missing)).toEqual([])
})

test('every repository path quoted in a Markdown file exists', () => {
  expect(findInFiles(pages, missingPaths)).toEqual([])
})

test('every page that a source file cites exists', () => {
  // This file cites missing pages on purpose.
  const sources = files.filter((path) => SOURCE_FILE.test(path) && path !== 'test/repository/docs.test.ts')
  expect(findInFiles(sources, missingCitations)).toEqual([])
})

test('the checks report what is missing and nothing else', () => {
  const links = [
    '[a](../README.md) [b](#principles) [c](https://example.com/x) `[d](code.md)`',
    '[e](gone.md) [f](#gone) [two\nlines](../README.md#gone)',
    '[g]: defined.md',
  ].join('\n')
  expect(brokenLinks(links, 'docs/architecture.md')).toEqual([
    'gone.md',
    '#gone',
    '../README.md#gone',
    'defined.md',
  ])
  expect(missingPaths('`src/raft`, `src/*.ts`, `cat src/gone.ts`\n```sh\n.ci/gone\n```')).toEqual([
    '.ci/gone',
    'src/gone.ts',
  ])
  const comment = 'See docs/architecture.md#principles, docs/architecture.md#gone and docs/gone.md.'
  expect(missingCitations(comment)).toEqual(['docs/architecture.md#gone', 'docs/gone.md'])
  const besideCode = 'See src/README.md#terms, src/README.md#gone, src/gone.md and src/gone.ts.'
  expect(missingCitations(besideCode)).toEqual(['src/README.md#gone', 'src/gone.md'])
  expect(anchors('# A `b_c`, [d](e)\n```\n# comment\n```\n## F\n## F')).toEqual(['a-b_c-d', 'f', 'f-1'])
})

function isPage(path: string): boolean {
  return path.endsWith('.md')
}

function findInFiles(paths: readonly string[], find: (text: string, path: string) => string[]): string[] {
  return paths.flatMap((path) => find(textOf(path), path).map((found) => `${path}: ${found}`))
}

function brokenLinks(text: string, page: string): string[] {
  return linksOf(text).filter((link) => !resolves(targetOf(link, page)))
}

/** The relative links of a page. */
function linksOf(text: string): string[] {
  const prose = text.replace(FENCED_BLOCK, '').replace(CODE_SPAN, '')
  return [...prose.matchAll(/\]\(([^)\s]+)|^\[[^\]]+\]: +(\S+)/gm)]
    .map(([, inline, defined]) => inline ?? defined ?? '')
    .filter((link) => !/^[a-z]+:/.test(link))
}

function targetOf(link: string, page: string): string {
  return link.startsWith('#') ? page + link : posix.join(posix.dirname(page), link)
}

function missingPaths(text: string): string[] {
  const code = [
    ...(text.match(FENCED_BLOCK) ?? []),
    ...(text.replace(FENCED_BLOCK, '').match(CODE_SPAN) ?? []),
  ]
  return (code.join('\n').match(REPOSITORY_PATH) ?? [])
    .map((path) => path.replace(/\.+$/, ''))
    .filter((path) => !/[*<{]/.test(path) && !has(path))
}

function missingCitations(text: string): string[] {
  return (text.match(CITED_PAGE) ?? []).filter((target) => !resolves(target))
}

/** `target` is a path from the repository root, with an optional `#anchor`. */
function resolves(target: string): boolean {
  const [path = '', anchor] = target.split('#')
  return has(path) && (anchor === undefined || !isPage(path) || anchors(textOf(path)).includes(anchor))
}

/** The anchors that GitHub generates for the headings of a page. Repeated headings get a numeric suffix. */
function anchors(text: string): string[] {
  const slugs = [...text.replace(FENCED_BLOCK, '').matchAll(/^#+ +(.+)$/gm)].map(([, heading = '']) =>
    heading
      .replace(/\]\([^)]*\)/g, '')
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  )
  return slugs.map((slug, index) => {
    const earlier = slugs.slice(0, index).filter((other) => other === slug).length
    return earlier === 0 ? slug : `${slug}-${earlier}`
  })
}
