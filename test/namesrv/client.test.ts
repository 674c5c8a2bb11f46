/** How brokers tell the name servers. */
import { describe, expect, test } from 'vitest'
import { BrokerError } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/ports.ts'
import {
  FLUSH_MS_MAX,
  NameServerClients,
  REGISTER_EVERY_MS,
  REGISTER_RETRY_MS,
  Registrar,
} from '../../src/namesrv/client.ts'
import { GivenClock } from './given-clock.ts'
import { registration } from './made-up.ts'

class Told implements Logger {
  readonly warnings: string[] = []
  debug(): void {}
  info(): void {}
  error(): void {}
  warn(facts: Readonly<Record<string, unknown>>): void {
    this.warnings.push(String(facts['address']))
  }
  child(): Logger {
    return this
  }
}

/** A registrar that tells two name servers, of which some are dead. */
function registrar(dead: readonly string[] = []) {
  const clock = new GivenClock()
  const logger = new Told()
  const calls: string[] = []
  let term = 1
  const subject = new Registrar({
    addresses: ['a:1', 'b:1'],
    describe: () => registration(1, { term }),
    register: (address, request) => {
      calls.push(`${clock.mono()} ${address} ${request.term}`)
      return dead.includes(address) ? Promise.reject(new BrokerError('CLOSED', 'refused')) : Promise.resolve()
    },
    clock,
    logger,
  })
  const stop = new AbortController()
  const done = subject.run(stop.signal)
  const newTerm = (): void => {
    term++
    subject.poke()
  }
  return { subject, clock, logger, calls, stop, done, newTerm }
}

describe('a registrar', () => {
  test('flushes when a registration that began after the poke is answered, or at the limit', async () => {
    const clock = new GivenClock()
    const answers: (() => void)[] = []
    const subject = new Registrar({
      addresses: ['a:1', 'dead:1'],
      describe: () => registration(1),
      register: (address) =>
        address === 'a:1'
          ? new Promise((resolve) => answers.push(resolve))
          : Promise.reject(new BrokerError('CLOSED', 'refused')),
      clock,
      logger: new Told(),
    })
    const stop = new AbortController()
    const done = subject.run(stop.signal)
    const flushedAt: number[] = []
    const change = (): Promise<number> => {
      subject.poke()
      return subject.flush().then(() => flushedAt.push(clock.mono()))
    }
    const first = change()
    answers[0]?.()
    await clock.pass(0)
    expect(flushedAt).toEqual([])
    answers[1]?.()
    await first
    await subject.flush()
    const unanswered = change()
    await clock.pass(FLUSH_MS_MAX)
    await unanswered
    expect(flushedAt).toEqual([0, FLUSH_MS_MAX])
    stop.abort()
    answers[2]?.()
    await done
  })

  test('tells all name servers at once and then every 30 s', async () => {
    const { clock, calls, stop, done } = registrar()
    await clock.pass(REGISTER_EVERY_MS - 1)
    expect(calls).toEqual(['0 a:1 1', '0 b:1 1'])
    await clock.pass(1)
    expect(calls.slice(2)).toEqual(['30000 a:1 1', '30000 b:1 1'])
    stop.abort()
    await done
  })

  test('tells them at once of a change, with what is true then', async () => {
    const { clock, calls, stop, done, newTerm } = registrar()
    await clock.pass(10)
    newTerm()
    await clock.pass(0)
    expect(calls.slice(2)).toEqual(['10 a:1 2', '10 b:1 2'])
    stop.abort()
    await done
  })

  test('tells the living while another is dead, and tries the dead one sooner', async () => {
    const { clock, calls, stop, done } = registrar(['b:1'])
    await clock.pass(REGISTER_RETRY_MS)
    expect(calls).toEqual(['0 a:1 1', '0 b:1 1', '5000 b:1 1'])
    stop.abort()
    await done
  })

  test('logs a dead name server at most once a minute', async () => {
    const { clock, logger, stop, done } = registrar(['b:1'])
    for (let n = 0; n < 11; n++) await clock.pass(REGISTER_RETRY_MS)
    expect(logger.warnings).toEqual(['b:1'])
    for (let n = 0; n < 2; n++) await clock.pass(REGISTER_RETRY_MS)
    expect(logger.warnings).toEqual(['b:1', 'b:1'])
    stop.abort()
    await done
  })

  test('follows a list that is replaced, also through an empty one', async () => {
    const { subject, clock, calls, stop, done } = registrar()
    await clock.pass(1)
    subject.setAddresses([])
    await clock.pass(REGISTER_EVERY_MS)
    expect(calls.splice(0)).toEqual(['0 a:1 1', '0 b:1 1'])
    subject.setAddresses(['b:1', 'c:1'])
    await clock.pass(1)
    expect(calls.map((call) => call.split(' ')[1])).toEqual(['b:1', 'c:1'])
    subject.setAddresses([])
    stop.abort()
    await done
  })
})

test('asking without a name server is an error', async () => {
  const clients = new NameServerClients()
  await expect(clients.queryAny([], 'DescribeCluster', { group: '' }, 100)).rejects.toThrow(/no name server/)
})
