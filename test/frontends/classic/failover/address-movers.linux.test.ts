import type { NetworkInterfaceInfo } from 'node:os'
import { expect, test } from 'vitest'
import {
  addressMover,
  interfaceFor,
  runProgram,
} from '../../../../src/frontends/classic/failover/address-movers.ts'

async function commandsOf(
  config: Parameters<typeof addressMover>[0],
  own: NetworkInterfaceInfo[] = [],
): Promise<string[]> {
  const commands: string[] = []
  const mover = addressMover(
    config,
    async (command) => void commands.push(command.join(' ')),
    () => ({ eth1: own }),
  )
  await mover.take()
  await mover.announce?.()
  await mover.release()
  return commands
}

test('an address gets a lifetime, is announced, and is removed only if it has a lifetime', async () => {
  expect(await commandsOf({ address: '10.0.0.100/24', interface: 'eth1' })).toEqual([
    'ip address replace 10.0.0.100/24 dev eth1 valid_lft 10 preferred_lft 0',
    'arping -q -U -c 1 -I eth1 10.0.0.100',
    'ip address flush dev eth1 to 10.0.0.100 dynamic deprecated',
  ])
  expect(await commandsOf({ address: 'fd00::100/64', interface: 'eth1' })).toEqual([
    'ip address replace fd00::100/128 dev eth1 valid_lft 10 preferred_lft 0 nodad',
    'ndptool -t na -U -i eth1 -T fd00::100 send',
    'ip address flush dev eth1 to fd00::100 dynamic deprecated',
  ])
})

test('an address in a network of the host adds no route, whatever its prefix', async () => {
  const own = [{ address: '10.0.0.5', cidr: '10.0.0.5/16' } as NetworkInterfaceInfo]
  expect((await commandsOf({ address: '10.0.0.100/24' }, own))[0]).toContain('10.0.0.100/32 dev eth1')
})

test('an address that the host has for another reason is left alone', async () => {
  const own = [{ address: 'fd00::100' } as NetworkInterfaceInfo]
  await expect(commandsOf({ address: 'FD00:0::100/64', interface: 'eth1' }, own)).rejects.toThrow(
    'is an address of this host already',
  )
})

test('a hook replaces all other programs', async () => {
  expect(await commandsOf({ address: '10.0.0.100/24', interface: 'eth1', hook: '/etc/move' })).toEqual([
    '/etc/move take 10.0.0.100/24 eth1',
    '/etc/move release 10.0.0.100/24 eth1',
  ])
})

test('the default interface is the one in the network of the address', () => {
  const of = (...cidrs: string[]) =>
    cidrs.map((cidr) => ({ address: cidr.split('/')[0], cidr }) as NetworkInterfaceInfo)
  const interfaces = {
    eth0: of('10.1.0.5/24', '10.0.0.100/24'),
    'eth1:1': of('10.0.0.5/24'),
    eth2: of('fd00::5/64'),
  }
  expect(interfaceFor('10.0.0.100', interfaces)).toBe('eth1')
  expect(interfaceFor('fd00::100', interfaces)).toBe('eth2')
  expect(() => interfaceFor('10.2.0.100', interfaces)).toThrow('set remoting.failover.interface')
})

test('a program gets its arguments as they are, and its failure is described', async () => {
  await runProgram(['test', '$HOME; x', '=', '$HOME; x'], 60_000)
  await expect(runProgram(['sh', '-c', 'echo no permission >&2; exit 3'], 60_000)).rejects.toThrow(
    'exited with code 3: no permission',
  )
  await expect(runProgram(['/nonexistent/hook'], 60_000)).rejects.toThrow('could not be started')
})

test('a program that hangs is killed, together with its children', async () => {
  await expect(runProgram(['sh', '-c', 'sleep 600 & wait'], 50)).rejects.toThrow(
    'did not finish within 50 ms',
  )
})
