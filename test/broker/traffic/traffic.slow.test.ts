import { expect, test } from 'vitest'
import { logIndex } from '../../../src/base/brand.ts'
import { BrokerMachine } from '../../../src/broker/machine/index.ts'
import { Traffic } from '../../../src/broker/traffic/traffic.ts'

test('each entry is observed by the one process that led its term, however late it is applied', () => {
  const terms = [1, 1, 2, 2, 4, 5, 5]
  const observed = (...led: number[]): number[] => {
    const termOf = (index: number): number => terms[index - 1] ?? 0
    const traffic = new Traffic({ view: new BrokerMachine(), termOf, labelSetsMax: 1 })
    for (const term of led) traffic.elected(term)
    return terms.map((_, at) => at + 1).filter((index) => traffic.observes(logIndex(index)))
  }
  expect(observed(1, 3, 5)).toEqual([1, 2, 6, 7])
  expect(observed(2, 4)).toEqual([3, 4, 5])
  expect(observed()).toEqual([])
})
