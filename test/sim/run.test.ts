import { expect, test, vi } from 'vitest'
import { main } from './run.ts'

test.each([
  ['--seeds 0', 'FAIL seeds not run: 1 of 1'],
  ['--seconds 0', 'FAIL seeds not run: 1 of 1'],
  ['--seeds 5 --seconds 0', 'FAIL seeds not run: 5 of 5'],
  ['--aims --seconds 0', 'FAIL seeds: 0 of at least 1000'],
])('a campaign that falls short fails: %s', async (args, line) => {
  using log = vi.spyOn(console, 'log').mockReturnValue()
  expect(await main(args.split(' '))).toBe(1)
  expect(log).toHaveBeenCalledWith(line)
})

test('a seed that is not a number is refused', async () => {
  await expect(main(['--seed', 'x'])).rejects.toThrow('--seed takes a whole number')
})
