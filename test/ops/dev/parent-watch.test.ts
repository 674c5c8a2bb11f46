import { expect, test } from 'vitest'
import { startersOf } from '../../../src/ops/dev/parent-watch.ts'

test.each([
  [['java -jar tests.jar', 'bash'], [1]],
  [
    ['sh -c dledger dev', 'npm exec dledger dev', 'python -m pytest', 'bash'],
    [1, 2, 3],
  ],
  [
    ['/bin/bash -e -lc dledger dev', 'node /opt/yarn.js dledger', 'go test', 'bash'],
    [1, 2, 3],
  ],
  [['bash nightly.sh -c fast', 'sshd'], [1]],
])('of the ancestors %j, the wrappers and their starter are watched', (commands, pids) => {
  expect(startersOf(1, (pid) => ({ parent: pid + 1, command: commands[pid - 1] ?? '' }))).toEqual(pids)
})

test('the first process of a container watches nothing', () => {
  expect(startersOf(0)).toEqual([])
})
