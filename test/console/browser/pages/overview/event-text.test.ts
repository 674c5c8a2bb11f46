import { afterEach, expect, test } from 'vitest'
import { EVENT_TYPES } from '../../../../../src/health/monitor/event-types.ts'
import { language } from '../../../../../src/console/browser/core/preferences.ts'
import { eventText } from '../../../../../src/console/browser/pages/overview/event-text.ts'

const EVENT = { timeMs: 0, group: 'a', members: [1, 3], severity: 'info', fields: {}, text: '' }

afterEach(() => {
  language.value = 'en'
})

test.each(['en', 'zh'] as const)('every event shows its fields and needs no others in %s', (code) => {
  language.value = code
  for (const [type, { text }] of Object.entries(EVENT_TYPES)) {
    const names = [...text.matchAll(/\{(\w+)\}/g)].map((match) => match[1] ?? '')
    const fields = Object.fromEntries(names.map((name, at) => [name, String(700 + at)]))
    const sentence = eventText({ ...EVENT, type, fields })
    expect(sentence).not.toMatch(/[?{]/)
    for (const value of Object.values(fields)) expect(sentence).toContain(value)
  }
})

test('an event names the members that recorded it', () => {
  const event = { ...EVENT, type: 'peerLost', fields: { peer: '2' } }
  expect(eventText(event)).toBe('Members 1, 3 lost the connection to member 2')
  language.value = 'zh'
  expect(eventText(event)).toBe('成员 1、3 与成员 2 的连接已断开')
})

test('an event of a later version keeps its own text', () => {
  expect(eventText({ ...EVENT, members: [2], type: 'constructor', text: 'did {this}' })).toBe(
    'Member 2: did {this}',
  )
})
