import { expect, test } from 'vitest'
import { ReadQueue } from '../../../../src/frontends/amqp/endpoint/read-queue.ts'
import { settle } from '../../../support/simulated/manual-clock.ts'

test('the reads of a user run while those of another user hold every ordinary slot', async () => {
  const queue = new ReadQueue()
  const held: (() => void)[] = []
  let served = 0
  for (let n = 0; n < 100; n++) queue.add('greedy', () => new Promise((resolve) => held.push(resolve)))
  for (let n = 0; n < 3; n++) queue.add('modest', async () => void served++)
  await settle()
  expect([held.length, served]).toEqual([32, 3])
  for (const end of held) {
    end()
    await settle()
  }
  expect(held).toHaveLength(100)
})
