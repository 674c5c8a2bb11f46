import { expect, test } from 'vitest'
import { groupNames, GROUPS_MAX, preferredHosts } from '../../../src/ops/deployment/groups.ts'

test.each([
  ['broker-0', 1, 'broker-0'],
  ['orders', 1, 'orders'],
  ['broker-9', 3, 'broker-9 broker-10 broker-11'],
  ['broker-a', 2, 'broker-a-0 broker-a-1'],
  ['b-07', 2, 'b-07-0 b-07-1'],
])('%s and %i groups give %s', (first, count, names) => {
  expect(groupNames(first, count).join(' ')).toBe(names)
})

test.each([['abc'], ['abcde']])(
  'leaders spread evenly over the hosts %s, also while any one is down',
  (letters) => {
    const hosts = letters.split('')
    for (let count = 2; count <= GROUPS_MAX; count++) {
      for (const down of ['none', ...hosts]) {
        const leaders = Array.from({ length: count }, (_, at) =>
          preferredHosts(hosts, at).find((host) => host !== down),
        )
        const loads = hosts
          .filter((host) => host !== down)
          .map((host) => leaders.filter((one) => one === host).length)
        expect(loads.reduce((sum, load) => sum + load)).toBe(count)
        expect(
          Math.max(...loads) - Math.min(...loads),
          `${count} groups without ${down}`,
        ).toBeLessThanOrEqual(1)
      }
    }
  },
)
