import { expect, test } from 'vitest'
import { Counter, Histogram } from '../../src/base/health/metrics.ts'
import { exposition } from '../../src/observe/prometheus.ts'

test('each family has its help, its type and its series with the common labels', async () => {
  const counter = new Counter()
  counter.add(3)
  const page = await exposition(
    [
      {
        type: 'counter',
        name: 'a_total',
        help: 'All of a.',
        samples: [{ labels: { kind: 'x' }, value: counter }],
      },
      { type: 'gauge', name: 'b', help: 'Now.', samples: [{ value: 1.5 }] },
    ],
    { group: 'g' },
  )
  expect(page).toBe(
    [
      '# HELP a_total All of a.',
      '# TYPE a_total counter',
      'a_total{group="g",kind="x"} 3',
      '# HELP b Now.',
      '# TYPE b gauge',
      'b{group="g"} 1.5',
      '',
    ].join('\n'),
  )
})

test('a histogram has cumulative buckets, a sum and a count', async () => {
  const histogram = new Histogram([1, 10])
  for (const value of [0.5, 3, 4, 100]) histogram.observe(value)
  const page = await exposition(
    [{ type: 'histogram', name: 'h', help: 'H.', samples: [{ value: histogram }] }],
    {},
  )
  expect(page.split('\n').slice(2, -1)).toEqual([
    'h_bucket{le="1"} 1',
    'h_bucket{le="10"} 3',
    'h_bucket{le="+Inf"} 4',
    'h_sum 107.5',
    'h_count 4',
  ])
})

test('label values and help texts cannot break out of their line', async () => {
  const page = await exposition(
    [{ type: 'gauge', name: 'g', help: 'a\nb\\', samples: [{ labels: { l: 'x"y\\z\n' }, value: 1 }] }],
    {},
  )
  expect(page).toBe('# HELP g a\\nb\\\\\n# TYPE g gauge\ng{l="x\\"y\\\\z\\n"} 1\n')
})

test('a family that is formatted in several steps has one header and all its series', async () => {
  const samples = Array.from({ length: 1000 }, (_, n) => ({ labels: { n: String(n) }, value: n }))
  const page = await exposition([{ type: 'gauge', name: 'g', help: 'G.', samples }], {})
  const lines = samples.map(({ value }) => `g{n="${value}"} ${value}\n`)
  expect(page).toBe(`# HELP g G.\n# TYPE g gauge\n${lines.join('')}`)
})

test('families that share a label set keep their own values, and a histogram has it on every series', async () => {
  const labels = { topic: 'a"b' }
  const histogram = new Histogram([1])
  histogram.observe(5)
  const page = await exposition(
    [
      { type: 'counter', name: 'c', help: 'C.', samples: [{ labels, value: 7 }] },
      {
        type: 'histogram',
        name: 'h',
        help: 'H.',
        samples: [{ labels, value: histogram }, { value: histogram }],
      },
    ],
    { group: 'g' },
  )
  expect(page.split('\n').filter((line) => /^[ch]/.test(line))).toEqual([
    'c{group="g",topic="a\\"b"} 7',
    'h_bucket{le="1",group="g",topic="a\\"b"} 0',
    'h_bucket{le="+Inf",group="g",topic="a\\"b"} 1',
    'h_sum{group="g",topic="a\\"b"} 5',
    'h_count{group="g",topic="a\\"b"} 1',
    'h_bucket{group="g",le="1"} 0',
    'h_bucket{group="g",le="+Inf"} 1',
    'h_sum{group="g"} 5',
    'h_count{group="g"} 1',
  ])
})
