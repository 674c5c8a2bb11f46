/** Which address a call goes to. */
import { describe, expect, test } from 'vitest'
import { BrokerError, type ErrorCode, type Outcome } from '../../../src/base/errors.ts'
import { FailoverClient } from '../../../src/client/tools/failover-client.ts'
import type { ServiceClient } from '../../../src/rpc/client.ts'
import { steppedClock } from '../../support/simulated/stepped-clock.ts'

type Calls = {
  readonly Ask: { readonly request: { readonly what: string }; readonly response: { readonly by: string } }
}

/** A client of three addresses; those in `faults` fail with their code, the outcome unknown unless told. */
function clientOf(faults: Map<string, ErrorCode>, outcomes: Readonly<Record<string, Outcome>> = {}) {
  const asked: string[] = []
  const answer = (address: string): Promise<{ readonly by: string }> => {
    asked.push(address)
    const code = faults.get(address)
    return code === undefined
      ? Promise.resolve({ by: address })
      : Promise.reject(
          new BrokerError(code, `${address}: it fails`, { outcome: outcomes[address] ?? 'unknown' }),
        )
  }
  const open = (address: string): ServiceClient<Calls> => ({
    call: () => answer(address),
    collect: () => answer(address).then((one) => [one]),
    close: () => {},
    [Symbol.asyncDispose]: () => Promise.resolve(),
  })
  return { client: new FailoverClient<Calls>(['a', 'b', 'c'], 'made-up', open, steppedClock), asked }
}

const ONCE = { timeoutMs: 100 }

describe('a call', () => {
  test('goes to the first address while that one answers', async () => {
    const { client, asked } = clientOf(new Map())
    await client.call('Ask', { what: 'x' }, ONCE)
    await client.call('Ask', { what: 'x' }, ONCE)
    expect(asked).toEqual(['a', 'a'])
  })

  test('goes on to the next address and stays there', async () => {
    const { client, asked } = clientOf(new Map([['a', 'CLOSED']]))
    expect(await client.call('Ask', { what: 'x' }, ONCE)).toEqual({ by: 'b' })
    expect(await client.collect('Ask', { what: 'x' }, ONCE)).toEqual([{ by: 'b' }])
    expect(asked).toEqual(['a', 'b', 'b'])
  })

  test('that is refused for what it asks is not repeated elsewhere', async () => {
    const { client, asked } = clientOf(new Map([['a', 'TOPIC_NOT_FOUND']]))
    await expect(client.call('Ask', { what: 'x' }, ONCE)).rejects.toThrow(/^it fails$/)
    expect(asked).toEqual(['a'])
  })

  test('that nobody answers names all addresses and keeps the outcome', async () => {
    const { client } = clientOf(
      new Map([
        ['a', 'CLOSED'],
        ['b', 'CLOSED'],
        ['c', 'NO_LEADER'],
      ]),
    )
    await expect(client.call('Ask', { what: 'x' }, ONCE)).rejects.toMatchObject({
      code: 'NO_LEADER',
      outcome: 'unknown',
      message: expect.stringContaining('asked a, b, c') as string,
    })
  })
})

test('a call that timed out at one address and reached no other may still take effect', async () => {
  const faults = new Map<string, ErrorCode>([
    ['a', 'TIMEOUT'],
    ['b', 'CLOSED'],
    ['c', 'CLOSED'],
  ])
  const { client } = clientOf(faults, { b: 'none', c: 'none' })
  await expect(client.call('Ask', { what: 'x' }, ONCE)).rejects.toMatchObject({ outcome: 'unknown' })
})

test('a call that timed out at one address and was refused at the next may still take effect', async () => {
  const faults = new Map<string, ErrorCode>([
    ['a', 'TIMEOUT'],
    ['b', 'FORBIDDEN'],
  ])
  const { client } = clientOf(faults, { b: 'none' })
  await expect(client.call('Ask', { what: 'x' }, ONCE)).rejects.toMatchObject({ outcome: 'unknown' })
})

test('a client without an address is refused', () => {
  expect(() => new FailoverClient<Calls>([], 'made-up')).toThrow(/needs an address/)
})

test('an answer that tells of a leader out of reach sends the call, and those after it, to the next address', async () => {
  const { client, asked } = clientOf(new Map())
  const faultOf = ({ by }: { readonly by: string }): BrokerError | undefined =>
    by === 'a' ? new BrokerError('TIMEOUT', 'not confirmed in time', { outcome: 'unknown' }) : undefined
  expect(await client.call('Ask', { what: 'x' }, ONCE, faultOf)).toEqual({ by: 'b' })
  expect(await client.call('Ask', { what: 'x' }, ONCE, faultOf)).toEqual({ by: 'b' })
  expect(asked).toEqual(['a', 'b', 'b'])
})

test('a call that every member refuses in its answer is not reported as unanswered', async () => {
  const full = () => new BrokerError('CLOSED', 'the disk is full', { outcome: 'none' })
  await expect(clientOf(new Map()).client.call('Ask', { what: 'x' }, ONCE, full)).rejects.toMatchObject({
    code: 'CLOSED',
    outcome: 'none',
    message: 'every member refused (asked a, b, c): the disk is full',
  })
  for (const code of ['CLOSED', 'TIMEOUT', 'NO_LEADER'] as const) {
    const { client } = clientOf(new Map([['c', code]]))
    await expect(client.call('Ask', { what: 'x' }, ONCE, full)).rejects.toThrow(
      '2 of 3 members refused (asked a, b, c): the disk is full',
    )
  }
})

test('the refusal of one member does not hide the reason of the others', async () => {
  const faultOf = ({ by }: { readonly by: string }): BrokerError =>
    new BrokerError('CLOSED', by === 'c' ? 'catching up' : 'the disk is full', { outcome: 'none' })
  await expect(clientOf(new Map()).client.call('Ask', { what: 'x' }, ONCE, faultOf)).rejects.toThrow(
    '(asked a, b, c): the disk is full; another member: catching up',
  )
})

test('a member that knows no leader is reported, and not the silent one that was asked last', async () => {
  const { client } = clientOf(
    new Map([
      ['a', 'NO_LEADER'],
      ['b', 'TIMEOUT'],
      ['c', 'TIMEOUT'],
    ]),
  )
  await expect(client.call('Ask', { what: 'x' }, ONCE)).rejects.toMatchObject({ code: 'NO_LEADER' })
})
