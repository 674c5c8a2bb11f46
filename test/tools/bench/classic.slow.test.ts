/** The parts of the classic failover benchmark that need no Java. */
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { haproxyConfig, MANUAL_PAGE } from '../../../bench/classic/haproxy.ts'
import { Tally } from '../../../bench/classic/tally.ts'

test('a repeated delivery does not end a pause, and a pause that still lasts counts', () => {
  const tally = new Tally()
  tally.add('orderly ok p0', 0)
  tally.add('orderly ok p0', 500)
  tally.add('orderly ok p1', 900)
  expect(tally.pauseMsMax('orderly', 1_000)).toBe(900)
  expect(tally.pauseMsMax('orderly', 5_000)).toBe(4_100)
})

test('an acknowledged message is missing until both consumers have it', () => {
  const tally = new Tally()
  for (const line of ['plain ok p0', 'selector failed s0 timeout', 'concurrent ok p0']) tally.add(line, 0)
  expect([tally.failed('selector'), tally.missing(tally.acknowledged())]).toEqual([1, 1])
  tally.add('orderly ok p0', 1)
  expect(tally.missing(tally.acknowledged())).toBe(0)
})

test('only the addresses of the documented HAProxy configuration are replaced', () => {
  const page = 'Text\n```haproxy\nlisten a\n  bind :1\n  server m1 10.0.0.1:1 check\n```\n'
  expect(haproxyConfig(page, 'h:2', ['h:3'])).toBe('listen a\n  bind h:2\n  server m1 h:3 check\n')
  expect(() => haproxyConfig(page, 'h:2', ['h:3', 'h:4'])).toThrow('2 server lines')
})

test('the manual has the HAProxy configuration that the benchmark runs', () => {
  const config = haproxyConfig(readFileSync(MANUAL_PAGE, 'utf8'), 'h:1', ['h:2', 'h:3', 'h:4'])
  expect(config).toContain('bind h:1\n')
})
