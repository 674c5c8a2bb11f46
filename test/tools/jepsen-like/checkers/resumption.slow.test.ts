import { expect, test } from 'vitest'
import { checkResumption } from '../../../../jepsen-like/checkers/resumption.ts'

test('one late or failed send is reported, however well the others do', () => {
  const timely = { begin: 100, end: 5_100, error: '' }
  expect(
    checkResumption([
      { first: 'a', sends: [timely] },
      { first: 'b', sends: [timely, { ...timely, end: 5_101 }, timely] },
      { first: 'c', sends: [timely, { ...timely, error: 'no leader' }] },
    ]),
  ).toEqual([expect.stringContaining('at b took 5001 ms'), expect.stringContaining('at c failed: no leader')])
})
