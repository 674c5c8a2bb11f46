import { expect, test } from 'vitest'
import { BrokerError } from '../../src/base/errors.ts'
import { judgeCluster } from '../../src/health/status/cluster/cluster-verdict.ts'
import { gather } from '../../src/health/status/status-gather.ts'
import { sshHosts } from '../../src/ops/hosts/hosts.ts'
import { probe, probeMember, refusalsIn, SilenceError } from '../../src/ops/probe.ts'
import { GrpcCode } from '../../src/rpc/service.ts'
import { brokerErrorOf, CODE_KEY } from '../../src/rpc/status.ts'
import { state } from '../cli/made-up.ts'

const { UNAVAILABLE, DEADLINE_EXCEEDED } = GrpcCode

/** `named` is the code in the trailers of a member. */
function failed(code: number, text: string, named?: string): Promise<never> {
  return Promise.reject(brokerErrorOf(code, text, (key) => (key === CODE_KEY ? named : undefined), { code }))
}

test.each([
  ['connect ECONNREFUSED', 'silent', UNAVAILABLE],
  ['connect EHOSTUNREACH', 'silent', UNAVAILABLE],
  ['connect EINVAL', 'silent', UNAVAILABLE],
  ['connect EACCES', 'silent', UNAVAILABLE],
  ['Name resolution failed', 'silent', UNAVAILABLE],
  ['Deadline exceeded', 'silent', DEADLINE_EXCEEDED],
  ['unable to verify the first certificate', 'tls', UNAVAILABLE],
  ['tlsv13 alert certificate required', 'tls', UNAVAILABLE],
  ['wrong version number', 'tls', UNAVAILABLE],
  ['no user ECONNREFUSED', 'credentials', GrpcCode.UNAUTHENTICATED],
  ['no permission', 'credentials', GrpcCode.PERMISSION_DENIED],
  ['busy', 'error', GrpcCode.RESOURCE_EXHAUSTED],
  ['read ECONNRESET', 'error', UNAVAILABLE],
  ['something new', 'error', UNAVAILABLE],
  ['the leader is late', 'error', DEADLINE_EXCEEDED, 'TIMEOUT'],
  ['the leader: connect ECONNREFUSED', 'error', UNAVAILABLE, 'CLOSED'],
])('the gRPC failure "%s" counts as %s, also in a verdict', async (text, expected, code, named?: string) => {
  const describeMember = (): Promise<never> => failed(code, text, named)
  const result = await probe('a:1', describeMember)
  expect(result.type === 'refuses' ? result.cause : result.type).toBe(expected)
  const verdicts = judgeCluster(await gather(['a:1'], { describeMember }))
  expect(refusalsIn(verdicts)).toMatchObject(expected === 'silent' ? [] : [result])
})

test('a refusal is found at an address that no answering member lists', async () => {
  const describeMember = async (address: string) =>
    address === 'old:1' ? failed(UNAVAILABLE, 'closing') : state(1)
  const verdicts = judgeCluster(await gather(['new:1', 'old:1'], { describeMember }))
  expect(refusalsIn(verdicts)).toMatchObject([{ endpoint: 'old:1' }])
})

test.each([
  ['ssh: connect to host a port 22: No route to host', 255, 'silent'],
  ['ssh: connect to host a port 22: Connection refused', 255, 'silent'],
  ['ssh: connect to host a port 22: Operation timed out', 255, 'silent'],
  ['ssh: connect to host a port 22: Invalid argument', 255, 'silent'],
  ['ssh: connect to host a port 22: Permission denied', 255, 'silent'],
  ['ssh: Could not resolve hostname a: Name or service not known', 255, 'silent'],
  ['channel 0: open failed: connect failed: No route to host', 255, 'silent'],
  ['', 124, 'silent'],
  ['me@a: Permission denied (publickey).', 255, 'refuses'],
  ['Host key verification failed.', 255, 'refuses'],
  ['sudo: a password is required', 1, 'refuses'],
  ['connect ECONNREFUSED', 1, 'refuses'],
  ['ssh: connect to host b port 22: No route to host', 1, 'refuses'],
  ['', 255, 'refuses'],
])('the ssh failure "%s" with exit code %i: %s', async (text, code, type) => {
  const hosts = sshHosts(`echo '${text}' >&2; exit ${code}; : ssh {host}`)
  expect(await probe('a', () => hosts.run('a', ''))).toMatchObject({ type })
})

test.each([
  ['container a is not running', 'silent'],
  ['Error from server (Forbidden)', 'refuses'],
])('the failure "%s" of a command other than ssh: %s', async (text, type) => {
  const hosts = sshHosts(`echo '${text}' >&2; exit 1; : {host}`)
  expect(await probe('a', () => hosts.run('a', ''))).toMatchObject({ type })
})

test.each([
  ['peer:1', 'refuses'],
  ['client:1', 'refuses'],
  ['no port', 'silent'],
])('a member without a status that accepts a connection at %s: %s', async (open, type) => {
  const ports = {
    describeMember: () => Promise.reject(new BrokerError('TIMEOUT', 'late')),
    tryPort: (address: string) =>
      address === open ? Promise.resolve() : Promise.reject(new SilenceError('closed')),
  }
  expect(await probeMember({ client: 'client:1', peer: 'peer:1' }, ports)).toMatchObject({ type })
})
