/** The decision on MQTT names and filters. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { coversFilter, overlapsFilter } from '../../src/auth/mqtt-policy.ts'
import { onEvery, onGroup, onMqtt, onTopic } from '../../src/auth/permission.ts'
import { grants } from '../../src/auth/policy.ts'
import type { ResourceSelector } from '../../src/base/access/access.ts'
import { parseSelector, selectorText } from '../../src/base/access/access-text.ts'
import { entryOf } from './support/world.ts'

const OWN = 'Sub Mqtt:cars/${clientId}/*'

function decide(entries: readonly string[], filter: string, clientId = '17'): boolean {
  return grants(entries.map(entryOf), 'main', onMqtt(filter, clientId, 'Sub'))
}

test.each<[string, string[], string, boolean]>([
  ['a topic entry covers the names below it', ['Sub Topic:cars'], 'cars/+/speed', true],
  ['a topic prefix is matched against the first level alone', ['Sub Topic:cars/1*'], 'cars/17', false],
  ['a wildcard first needs every topic', ['Sub Topic:+', 'Sub Topic:c*'], '+/17', false],
  ['every topic covers a wildcard first', ['Sub Topic:*'], '#', true],
  ['one denied topic denies a wildcard first', ['Sub Mqtt:*', '!Sub Topic:hr'], '+/17', false],
  ['a denied topic denies what an Mqtt entry allows', [OWN, '!Sub Topic:cars'], 'cars/17/a', false],
  ['an Mqtt entry denies what a topic entry allows', ['Sub Topic:cars', '!Sub Mqtt:cars/9'], 'cars/+', false],
  ['a deny beside the filter does not matter', ['Sub *', '!Sub Mqtt:cars/9/*'], 'cars/17/#', true],
  ['a deny of everything denies', [OWN, '!All *'], 'cars/17/a', false],
  ['an empty first level is in every topic', ['Sub Topic:*'], '/a', true],
  ['an empty first level is in no named topic', ['Sub Topic:a*', 'Sub Topic:MQTT'], '/a', false],
  ['a namespace has no MQTT names', ['Sub Namespace:*', 'Sub Namespace:live'], 'live%t/a', false],
  ['nor have its topics', ['Sub Topic:live%t', 'Sub Topic:li*'], 'live%t/a', false],
  ['nor have dead letters', ['Sub Group:*', 'Sub Topic:%DLQ%g'], '%DLQ%g/a', false],
  ['nor has a system topic', ['Sub Topic:RMQ_SYS_TRACE_TOPIC'], 'RMQ_SYS_TRACE_TOPIC/a', false],
  ['such names are in every topic', ['Sub Topic:*', '!Sub Group:g'], '%DLQ%g/a', true],
  ['and an Mqtt entry can name them', ['Sub Mqtt:live%t/*'], 'live%t/a', true],
  ['a client has its own names', [OWN], 'cars/17/#', true],
  ['and not those of a longer id', [OWN], 'cars/170/a', false],
  ['and not those of all', [OWN], 'cars/+/a', false],
])('%s', (_claim, entries, filter, isAllowed) => {
  expect(decide(entries, filter)).toBe(isAllowed)
})

test.each(['+', '#', '17/a', ''])('the client id %j gets no Allow, and cannot evade a Deny', (clientId) => {
  expect(decide([OWN], `cars/${clientId}/b`, clientId)).toBe(false)
  const entries = ['Sub *', '!Sub Mqtt:cars/${clientId}/keys']
  expect(decide(entries, 'cars/9/other', clientId)).toBe(false)
  expect(decide(entries, 'bikes/9', clientId)).toBe(true)
})

test('a client id is substituted as it is', () => {
  expect(decide([OWN], 'cars/$&/a', '$&')).toBe(true)
})

test('an Mqtt entry neither allows nor denies anything else', () => {
  for (const permission of [onTopic('a', 'Sub'), onEvery('Topic', 'Sub'), onGroup('a', 'Sub')]) {
    expect(grants([entryOf('All Mqtt:*')], 'main', permission)).toBe(false)
    expect(grants(['All *', '!All Mqtt:*'].map(entryOf), 'main', permission)).toBe(true)
  }
})

test.each([
  ['Mqtt:cars/#', 'has no #'],
  ['Mqtt:cars/a+/speed', 'whole level'],
  ['Mqtt:cars/+*', 'whole level'],
  ['Mqtt:a\nb', 'control character'],
  ['Mqtt:$share/g/cars', 'its filter and for Group:NAME'],
  ['Mqtt:cars/${clientid}/*', 'the only variable is ${clientId}'],
  ['Mqtt:cars/${clientId}*', 'a / must follow ${clientId}'],
])('%s is refused', (text, message) => {
  expect(() => parseSelector(text)).toThrow(message)
})

test('other types keep their names, and an Mqtt resource survives its text', () => {
  for (const text of [
    'Topic:%RETRY%g+t',
    'Group:${a}*',
    'Mqtt:cars/${clientId}',
    'Mqtt:*',
    'Mqtt:+/Küche oben/*',
  ])
    expect(selectorText(parseSelector(text))).toBe(text)
})

/** Every name of up to four levels. It is longer and has one more level text than any filter or selector below. */
const NAMES = [1, 2, 3, 4]
  .flatMap((depth) => sequences(['', 'a', 'ab', '$a', 'z'], depth))
  .map((levels) => levels.join('/'))
  .filter((name) => name !== '')

function sequences(items: readonly string[], length: number): string[][] {
  return length === 0
    ? [[]]
    : sequences(items, length - 1).flatMap((head) => items.map((one) => [...head, one]))
}

/** MQTT 5.0, section 4.7, as a regular expression. */
function namesOf(filter: string): string[] {
  const source = filter
    .replaceAll('$', '\\$')
    .replaceAll('+', '[^/]*')
    .replace('/#', '(/.*)?')
    .replace('#', '.*')
  const pattern = new RegExp(`^${/^[+#]/.test(filter) ? '(?!\\$)' : ''}${source}$`)
  return NAMES.filter((name) => pattern.test(name))
}

function includes({ pattern, name: text }: ResourceSelector, name: string): boolean {
  const levels = name.split('/')
  const own = text
    .split('/')
    .map((level, at) => (level === '+' && (at > 0 || name[0] !== '$') ? (levels[at] ?? '+') : level))
    .join('/')
  return pattern === 'Literal' ? name === own : `${name}/`.startsWith(own)
}

const path = (...levels: string[]): fc.Arbitrary<string> =>
  fc.array(fc.constantFrom(...levels), { minLength: 1, maxLength: 3 }).map((all) => all.join('/'))
const filters = fc
  .oneof(
    { weight: 8, arbitrary: fc.tuple(path('', 'a', 'ab', '$a', '+'), fc.constantFrom('', '/#')) },
    fc.constant(['#', '']),
  )
  .map((parts) => parts.join(''))
  .filter((filter) => filter !== '')
const resources = fc
  .tuple(path('', 'a', 'ab', '$a', '+'), fc.constantFrom('', '*'))
  .map((parts) => parts.join(''))
  .filter((name) => name !== '' && !name.endsWith('+*'))

test('cover and overlap agree with a comparison of all names', async () => {
  await fc.assert(
    fc.property(filters, resources, (filter, resource) => {
      const selector = parseSelector(`Mqtt:${resource}`)
      const names = namesOf(filter)
      // A + never covers a #, although these two filters have no parent level.
      if (!/^\/?#/.test(filter) || !resource.includes('+'))
        expect(coversFilter(selector, filter, 'c')).toBe(names.every((name) => includes(selector, name)))
      expect(overlapsFilter(selector, filter, 'c')).toBe(names.some((name) => includes(selector, name)))
    }),
    { numRuns: 1_000 },
  )
})

test('a filter is allowed only if each name that it matches is', async () => {
  const entry = fc
    .tuple(
      fc.constantFrom('', '', '!'),
      fc.constantFrom('Mqtt', 'Topic'),
      fc.oneof(resources, fc.constant('*')),
    )
    .map(([decision, type, name]) => entryOf(`${decision}Sub ${type}:${name}`))
  let allowedCount = 0
  await fc.assert(
    fc.property(fc.array(entry, { maxLength: 4 }), filters, (entries, filter) => {
      const may = (text: string): boolean => grants(entries, 'main', onMqtt(text, 'c', 'Sub'))
      if (!may(filter)) return
      allowedCount++
      expect(namesOf(filter).filter((name) => !may(name))).toEqual([])
    }),
    { numRuns: 500 },
  )
  expect(allowedCount).toBeGreaterThan(20)
})
