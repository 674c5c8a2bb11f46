import { expect, test } from 'vitest'
import { tcpBytesIn } from '../../../bench/meters/io-counters.ts'
import { ratiosOf, spreadOf } from '../../../bench/support/rounds.ts'

test('a ratio compares the runs of one round, so a drift between rounds cancels out', () => {
  expect(spreadOf(ratiosOf([11, 24, 40], [10, 20, 40]))).toBe('1.10 (1.00 to 1.20)')
})

test('the TCP bytes of a process are the sum over its own sockets', () => {
  const text = [
    'ESTAB 0 0 127.0.0.1:1 127.0.0.1:2 users:(("node",pid=12,fd=20)) bytes_sent:100 bytes_acked:101 bytes_received:7',
    'ESTAB 0 0 127.0.0.1:3 127.0.0.1:4 users:(("node",pid=12,fd=21)) bytes_received:5',
    'ESTAB 0 0 127.0.0.1:2 127.0.0.1:1 users:(("node",pid=123,fd=20)) bytes_sent:7 bytes_received:100',
  ].join('\n')
  expect(tcpBytesIn(text, 12)).toEqual({ sent: 100, received: 12 })
})
