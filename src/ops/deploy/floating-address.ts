/** Finds what a host lacks to hold its floating addresses. A member notices that only when it is given the address. */
import { isIPv6 } from 'node:net'
import { posix } from 'node:path'
import { z } from 'zod'
import { shellWord } from '../../base/text/shell-word.ts'
import { failoverHost } from '../../config/config.ts'
import { parseYaml } from '../../config/yaml-reader.ts'
import { isInNetwork } from '../../frontends/classic/failover/address-movers.ts'
import type { HostSet } from '../deployment/host-set.ts'
import { memberConfig } from '../deployment/host-files.ts'

const PACKAGES: Readonly<Record<string, string>> = {
  ip: 'iproute2',
  arping: 'iputils-arping',
  ndptool: 'libndp-tools',
}

const floatingSchema = z.object({
  address: z.string(),
  interface: z.string().optional(),
  hook: z.string().optional(),
})
const configSchema = z.object({ remoting: z.object({ failover: floatingSchema }) })
type Floating = z.output<typeof floatingSchema>

/** Prints lines of `missing PROGRAM` and `interface NAME STATE ADDRESS/PREFIX...`. */
export function floatingAddressScript(set: HostSet, host: string): string {
  const programs = [...new Set(floatingOf(set, host).flatMap(programsOf))]
  if (programs.length === 0) return ''
  return `for name in ${programs.map(shellWord).join(' ')}; do [ -x "$(type -P "$name")" ] || echo "missing $name"; done
if type -P ip >/dev/null; then ip -brief address | while read -r line; do echo "interface $line"; done; fi`
}

/** The faults in the output of `floatingAddressScript`, each with its remedy. */
export function floatingAddressFaults(set: HostSet, host: string, output: string): string[] {
  const missing = output.match(/(?<=^missing ).*/gm) ?? []
  if (missing.length > 0)
    return missing.map(
      (name) => `${name} is missing or not executable: install ${PACKAGES[name] ?? 'the hook'}`,
    )
  const interfaces = output.match(/(?<=^interface ).*/gm) ?? []
  const addresses = [...interfaces.join(' ').matchAll(/([\da-f.:]+)\/\d+/g)].map(([cidr, address = '']) => ({
    address,
    cidr,
  }))
  return floatingOf(set, host).flatMap((floating) => {
    if (floating.hook !== undefined) return []
    if (floating.interface !== undefined)
      return interfaces.some((line) => line.split(/[@ ]/)[0] === floating.interface)
        ? []
        : `the interface ${floating.interface} does not exist: correct remoting.failover.interface`
    const address = failoverHost(floating)
    return isInNetwork(address, addresses)
      ? []
      : `no network interface is in the network of ${address}: correct the address, or set remoting.failover.interface`
  })
}

/** Settings can add or override the address, so the members' configurations decide. */
function floatingOf(set: HostSet, host: string): Floating[] {
  return set.groups.flatMap(
    (group) =>
      configSchema.safeParse(parseYaml(memberConfig(set, group, host))).data?.remoting.failover ?? [],
  )
}

function programsOf(floating: Floating): string[] {
  if (floating.hook !== undefined) return [posix.resolve('/etc/dledger', floating.hook)]
  return ['ip', isIPv6(failoverHost(floating)) ? 'ndptool' : 'arping']
}
