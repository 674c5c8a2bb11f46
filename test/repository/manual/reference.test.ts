/** The marked values of the manual equal their sources. */
import { expect, test } from 'vitest'
import { filesBelow, textOf } from '../../support/tree.ts'
import { PAGES, withCurrentFacts } from './reference.ts'

const marked = (name: string, value: string): string => `At most <!--=${name}-->${value}<!--/-->.`

test.each(Object.keys(PAGES))('the marked values of %s are current', (path) => {
  expect(textOf(path), 'run: npm run generate').toBe(withCurrentFacts(textOf(path)))
})

test.each(['README.md', 'README.zh-CN.md'])('%s has markers only in tables', (path) => {
  expect(textOf(path).match(/^(?!\|).*<!--=.*/gm)).toBeNull()
})

test('every format level in a user page is marked', () => {
  const pages = filesBelow(['docs/using', 'docs/operating'])
  expect(pages.filter((path) => /format\s+level(\]\(\S+\))?\s+\d/i.test(textOf(path)))).toEqual([])
})

test.each([
  ['QUEUES_PER_TOPIC_MAX', '64', '1,024'],
  ['MESSAGE_BODY_BYTES_MAX', '1 MiB', '4 MiB'],
  ['AMQP_LEVEL', '12', '14'],
  ['LIMIT_WARNING_SHARE', '5%', '80%'],
  ['config.retention.hours', '9 天', '3 天'],
])('a stale %s is rewritten in its unit', (name, old, current) => {
  expect(withCurrentFacts(marked(name, old))).toBe(marked(name, current))
})

test.each([
  [marked('GONE', '1'), '0 constants match GONE'],
  [marked('DEDUPE_MS', '2 weeks'), 'unknown unit'],
  [marked('DEDUPE_MS', '2 days'), 'smaller unit'],
  ['Level <!--=level-->1', 'open and close'],
  ['- <!--=level-->1<!--/-->', 'starts with a marker'],
  [`\`${marked('level', '1')}\``, 'inside code'],
])('%s is refused', (page, cause) => {
  expect(() => withCurrentFacts(page)).toThrow(cause)
})
