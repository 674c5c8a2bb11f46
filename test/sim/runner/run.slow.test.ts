import { expect, onTestFinished, test, vi } from 'vitest'
import { main } from './run.ts'

test.each([
  ['--seeds 0', 'FAIL seeds not run: 1 of 1'],
  ['--seconds 0', 'FAIL seeds not run: 1 of 1'],
  ['--seeds 5 --workers 0', 'FAIL seeds not run: 5 of 5'],
  ['--aims --seconds 0', 'FAIL seeds: 0 of at least 1000'],
])('a campaign that falls short fails: %s', async (args, line) => {
  using log = vi.spyOn(console, 'log').mockReturnValue()
  expect(await main(args.split(' '))).toBe(1)
  expect(log).toHaveBeenCalledWith(line)
})

test('a worker that dies is a failure of its own, which names the seed', async () => {
  const exitAtFirstJob = "await new Promise(() => process.on('message', () => process.exit(3)))"
  vi.stubEnv('NODE_OPTIONS', `--import=data:text/javascript,${encodeURIComponent(exitAtFirstJob)}`)
  onTestFinished(() => void vi.unstubAllEnvs())
  using log = vi.spyOn(console, 'log').mockReturnValue()
  expect(await main('--first 7 --seeds 1 --workers 1'.split(' '))).toBe(1)
  expect(log).toHaveBeenCalledWith(expect.stringMatching(/^FAIL seed 7 .*: its process ended with 3$/))
  expect(log).toHaveBeenLastCalledWith('0 passed, 2 failed')
})

test('a seed that is not a number is refused', async () => {
  await expect(main(['--seed', 'x'])).rejects.toThrow('--seed takes a whole number')
})

test.each([
  ['--profile year', '--profile needs --ring delivery'],
  ['--ring delivery --machine log', '--machine needs the core ring'],
  ['--without crash', '--without needs --seed'],
])('an option that would have no effect is refused: %s', async (args, message) => {
  await expect(main([...args.split(' '), '--seeds', '0'])).rejects.toThrow(message)
})
