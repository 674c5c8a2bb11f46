/** Each Chinese page has the commands and figures of the English page with the same file name. */
import { basename } from 'node:path'
import { expect, test } from 'vitest'
import { filesBelow, textOf } from '../../support/tree.ts'

const FENCED_BLOCK = /^ *```[^]*?^ *```/gm
const CODE_COMMENT = /(?:^| +)(?:#|\/\/) .*/gm
const DIAGRAM_LABEL = /"[^"]*"|(?<=: | as ).*/g
const NOT_PROSE = /`[^`]+`|<!--.*?-->|\]\([^)]*\)/g
const FIGURE =
  /(\d+(?:[,.]\d+)*)\s?(%|[KMGT]i?B|(?:ms|s|second|minute|hour|day)(?=s?\b)|毫秒|秒|分钟|小时|天)?/g
const UNITS: Readonly<Record<string, string>> = {
  second: 's',
  毫秒: 'ms',
  秒: 's',
  分钟: 'minute',
  小时: 'hour',
  天: 'day',
}

const originals = filesBelow(['docs/using', 'docs/tutorial.md', 'docs/operating'])

test.each(['README.zh-CN.md', ...filesBelow(['docs/zh-CN'])])('%s agrees with its original', (path) => {
  const found = path.startsWith('docs/')
    ? originals.filter((one) => basename(one) === basename(path))
    : ['README.md']
  expect(found).toHaveLength(1)
  expect(untranslatedParts(textOf(path))).toEqual(untranslatedParts(textOf(found[0])))
})

test('a changed command, figure or unit differs, and a translated comment does not', () => {
  const english = untranslatedParts('`a` keeps 1,024 for 2 minutes.\n```sh\nnpm start # run\n```')
  const chinese = '`a` 在 2 分钟内保留 1,024 个。\n```sh\nnpm start # 运行\n```'
  expect(untranslatedParts(chinese)).toEqual(english)
  for (const [from, to] of Object.entries({ '1,024': '64', 分钟: '秒', start: 'test', '`a`': '`b`' })) {
    expect(untranslatedParts(chinese.replace(from, to))).not.toEqual(english)
  }
})

/** The parts are compared by section, and in any order within one, because the word order differs. */
function untranslatedParts(page: string): object {
  const blocks = (page.match(FENCED_BLOCK) ?? []).map((block) =>
    block.replace(block.includes('```mermaid') ? DIAGRAM_LABEL : CODE_COMMENT, ''),
  )
  const sections = page
    .replace(FENCED_BLOCK, '')
    .split(/^#+ /m)
    .map((text) => ({
      code: [...new Set(text.replace(/\s+/g, ' ').match(/`[^`]+`/g))].sort(),
      markers: (text.match(/<!--=.*?-->/g) ?? []).sort(),
      figures: [...text.replace(NOT_PROSE, '').matchAll(FIGURE)]
        .map(([, number, unit = '']) => number + (UNITS[unit] ?? unit))
        .sort(),
    }))
  return { blocks, sections }
}
