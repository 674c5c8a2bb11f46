import { expect, test } from 'vitest'
import { Prng } from '../../src/base/prng.ts'
import { COMMAND_HEADER_BYTES } from '../../src/broker/machine/codec/command-encode.ts'
import { SimBroker } from '../support/simulated/sim-broker.ts'

const SENTENCE = /kind or version that this program does not know: run the newer version that wrote it$/

test('a command of an unknown kind stops the member with a sentence, and no start skips it', async () => {
  const failures: string[] = []
  const failed = (error: unknown): void => void failures.push(String(error))
  const sim = await SimBroker.start({ failed })
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  const { log, machine } = sim.broker
  const before = machine.digests().applied
  const command = new Uint8Array(COMMAND_HEADER_BYTES)
  command.set([255, 1])
  const proposed = log.propose({ size: command.byteLength, chunks: [command] })
  await expect(sim.finish(proposed)).rejects.toMatchObject({ outcome: 'unknown' })
  expect(failures).toEqual([expect.stringMatching(SENTENCE)])
  expect(sim.logger.phrases).toContain('member stopped')
  expect(log.status.commitIndex).toBeGreaterThan(before.index)
  expect([machine.digests().applied, log.leading]).toEqual([before, false])

  sim.crash(new Prng(1))
  const { broker } = await SimBroker.start({ failed, after: sim })
  expect(failures.slice(1)).toEqual([expect.stringMatching(SENTENCE)])
  expect([broker.machine.digests().applied, broker.log.leading]).toEqual([before, false])
})
