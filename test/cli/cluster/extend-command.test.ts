/** The arguments of `topic extend`. */
import { Command } from 'commander'
import { expect, test } from 'vitest'
import { addExtendCommand } from '../../../src/cli/cluster/extend-command.ts'

test.each([
  [[], 'name the topics to extend, or give --all'],
  [['orders', '--all'], 'name the topics or give --all, not both'],
])('topic extend %j is refused with its cause', async (args, message) => {
  const topic = new Command('topic')
  addExtendCommand(topic)
  await expect(topic.parseAsync(['extend', ...args], { from: 'user' })).rejects.toThrow(message)
})
