/** A violated invariant in storage stops the member although the request that met it catches the error. */
import { expect, test } from 'vitest'
import { broken, InvariantError } from '../../src/base/assert.ts'
import { asBrokerError } from '../../src/base/health/defects.ts'
import { BrokerError } from '../../src/base/errors.ts'
import { FailStopBoundary } from '../../src/dledger/fail-stop-boundary.ts'
import type { DLedgerServer } from '../../src/dledger/server.ts'
import { command, SimGroup } from '../support/simulated/sim-group.ts'

const VIOLATIONS: Record<string, (server: DLedgerServer<string>) => unknown> = {
  'a read beyond the log': (server) => server.bytes.read(2 ** 40, 1),
  'a skim beyond the log': (server) => server.bytes.readNoCopy(2 ** 40, 1),
  'a proposal': (server) =>
    server.propose({
      chunks: [],
      get size(): number {
        return broken('a command has a size')
      },
    }),
}

test.each(Object.entries(VIOLATIONS))(
  '%s that violates an invariant stops the member',
  async (_, violate) => {
    const leader = await (await SimGroup.start(1)).leader()
    const server = leader.server ?? broken('the leader runs')
    const request = async (): Promise<unknown> => await violate(server)
    expect(await request().catch(asBrokerError)).toMatchObject({ code: 'INTERNAL' })
    expect(leader.failure).toBeInstanceOf(InvariantError)
    await expect(server.propose(command('later'))).rejects.toMatchObject({ code: 'NOT_LEADER' })
  },
)

test('an expected error passes the boundary, and an invariant in the middle of a scan does not', async () => {
  const stops: string[] = []
  const boundary = new FailStopBoundary(({ message }) => stops.push(message))
  const refusal = new BrokerError('CLOSED', 'closed')
  await expect(boundary.guard(() => Promise.reject(refusal))()).rejects.toBe(refusal)
  async function* rows(): AsyncGenerator<number> {
    yield 1
    broken('rows are in order')
  }
  const scan = boundary.iterate(rows())
  expect([(await scan.next()).value, stops]).toEqual([1, []])
  await expect(scan.next()).rejects.toThrow(InvariantError)
  expect(stops).toEqual(['rows are in order'])
})
