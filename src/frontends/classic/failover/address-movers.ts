/** The two ways to move the floating address to this host: `ip` with an announcement, or the operator's hook. */
import { spawn } from 'node:child_process'
import { BlockList, isIPv6, SocketAddress } from 'node:net'
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os'
import { messageOf } from '../../../base/errors.ts'
import { type FailoverConfig, failoverHost } from '../../../config/config.ts'
import type { AddressMover } from './address-holder.ts'

/** The kernel removes the address this long after its last renewal, so that it does not outlive a killed member. */
const LIFETIME_SECONDS = 10
const RENEW_MS = 3_000
const PROGRAM_MS_MAX = 5_000
const HOOK_MS_MAX = 20_000
/** How much of the end of a program's standard error is reported. */
const ERROR_LENGTH_MAX = 300

type AddressConfig = FailoverConfig & { readonly address: string }
type Run = (command: readonly [string, ...string[]], timeoutMs: number) => Promise<void>

export function addressMover(
  config: AddressConfig,
  run: Run = runProgram,
  interfaces = networkInterfaces,
): AddressMover {
  const { address, hook } = config
  if (hook !== undefined) {
    const rest = [address, ...(config.interface === undefined ? [] : [config.interface])]
    return {
      renewMs: Number.POSITIVE_INFINITY,
      take: () => run([hook, 'take', ...rest], HOOK_MS_MAX),
      release: () => run([hook, 'release', ...rest], HOOK_MS_MAX),
    }
  }
  const host = failoverHost(config)
  const device = (): string => config.interface ?? interfaceFor(host, interfaces())
  // A deprecated address is never the source of an outgoing connection. Duplicate address detection would find the
  // address on the host of a killed holder.
  const flags = [
    'valid_lft',
    String(LIFETIME_SECONDS),
    'preferred_lft',
    '0',
    ...(isIPv6(host) ? ['nodad'] : []),
  ]
  let isTaken = false
  return {
    renewMs: RENEW_MS,
    take: async () => {
      // A lifetime would make the host lose an address that its administrator or DHCP has given it.
      if (!isTaken && hasAddress(host, interfaces()))
        throw new Error(`${host} is an address of this host already`)
      isTaken = true
      await run(
        [
          'ip',
          'address',
          'replace',
          withSafePrefix(address, host, interfaces()[device()]),
          'dev',
          device(),
          ...flags,
        ],
        PROGRAM_MS_MAX,
      )
    },
    announce: async () =>
      run(
        isIPv6(host)
          ? ['ndptool', '-t', 'na', '-U', '-i', device(), '-T', host, 'send']
          : ['arping', '-q', '-U', '-c', '1', '-I', device(), host],
        PROGRAM_MS_MAX,
      ),
    // Unlike `delete`, `flush` succeeds if the address is absent, and spares one without the flags of `take`.
    release: async () =>
      run(['ip', 'address', 'flush', 'dev', device(), 'to', host, 'dynamic', 'deprecated'], PROGRAM_MS_MAX),
  }
}

/**
 * The prefix of an address changes the host's routes. With IPv6, Linux puts the lifetime of the address on the route to
 * the subnet, and with IPv4 a longer prefix makes the address the source of connections. The configured prefix is kept only
 * for an IPv4 network in which the interface has no address, because replies need that route.
 */
function withSafePrefix(address: string, host: string, own: readonly NetworkInterfaceInfo[] = []): string {
  if (isIPv6(host)) return `${host}/128`
  return isInNetwork(host, own) ? `${host}/32` : address
}

function hasAddress(host: string, interfaces: ReturnType<typeof networkInterfaces>): boolean {
  const { address: canonical } = new SocketAddress({ address: host, family: isIPv6(host) ? 'ipv6' : 'ipv4' })
  return Object.values(interfaces).some((addresses) =>
    addresses?.some(({ address }) => address === canonical),
  )
}

/** The interface that has another address in a network that contains `host`. Throws if there is none. */
export function interfaceFor(host: string, interfaces: ReturnType<typeof networkInterfaces>): string {
  for (const [label, addresses = []] of Object.entries(interfaces))
    if (isInNetwork(host, addresses)) return label.replace(/:.*/, '')
  throw new Error(`no network interface is in the network of ${host}: set remoting.failover.interface`)
}

export function isInNetwork(
  host: string,
  addresses: readonly Pick<NetworkInterfaceInfo, 'address' | 'cidr'>[],
): boolean {
  const family = isIPv6(host) ? 'ipv6' : 'ipv4'
  const networks = new BlockList()
  for (const { address, cidr } of addresses) {
    if (cidr !== null && address !== host && isIPv6(address) === isIPv6(host))
      networks.addSubnet(address, Number(cidr.split('/')[1]), family)
  }
  return networks.check(host, family)
}

/** Runs a program without a shell. Rejects unless it exits with 0. At the timeout, its process group is killed. */
export function runProgram(
  [program, ...args]: readonly [string, ...string[]],
  timeoutMs: number,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'pipe'], detached: true })
    let errorText = ''
    const fail = (reason: string): void => {
      const detail = errorText.replace(/\s+/g, ' ').trim()
      reject(new Error(`"${[program, ...args].join(' ')}" ${reason}${detail === '' ? '' : `: ${detail}`}`))
    }
    let isTimedOut = false
    const timer = setTimeout(() => {
      isTimedOut = child.exitCode === null
      child.stderr.destroy()
      try {
        if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL')
      } catch (error) {
        if (isTimedOut) fail(`could not be stopped (${messageOf(error)})`)
      }
    }, timeoutMs)
    child.once('error', (error) => {
      clearTimeout(timer)
      fail(`could not be started (${error.message})`)
    })
    child.once('exit', (code) => {
      // A background process of the program may keep standard error open.
      if (code === 0) child.stderr.destroy()
    })
    child.once('close', (code, signal) => {
      clearTimeout(timer)
      if (code === 0) resolve()
      else if (isTimedOut) fail(`did not finish within ${timeoutMs} ms`)
      else fail(code === null ? `was ended by ${signal}` : `exited with code ${code}`)
    })
    // There is no stream if the process is out of file descriptors.
    child.stderr
      ?.on('data', (chunk: Buffer) => (errorText = (errorText + chunk.toString()).slice(-ERROR_LENGTH_MAX)))
      .on('error', () => undefined)
  })
}
