/** The CLI's client, whose requests and replies cross the simulated network as so many bytes. */
import { broken } from '../../../../src/base/assert.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { FailoverClient } from '../../../../src/client/tools/failover-client.ts'
import type { RequestOptions } from '../../../../src/rpc/client.ts'
import type { CallTypes } from '../../../../src/rpc/typed-service.ts'
import type { Cluster } from '../member/cluster.ts'
import type { Host } from '../member/host.ts'
import type { Flow } from '../member/sockets.ts'
import { stub } from '../checks/status.ts'
import { BODY_BYTES, type Producers } from './producers.ts'
import type { Tcp } from './tcp.ts'

const REPLY_BYTES = 100

export class RemoteProducer {
  readonly #client: FailoverClient<CallTypes>
  readonly #producers: Producers

  constructor(cluster: Cluster, tcp: Tcp, hosts: readonly Host[], producers: Producers) {
    const open = (address: string): never => {
      const host = hosts.find(({ client }) => client === address) ?? broken('a host has the address')
      const [there, back] = tcp.open('producer', address)
      const exchange = async (id: string): Promise<boolean> => {
        await transfer(there, BODY_BYTES)
        const isStored = await producers.sendOnce(host, id)
        await transfer(back, REPLY_BYTES)
        return isStored
      }
      const call = async (
        _name: string,
        { id }: { id: string },
        { timeoutMs }: RequestOptions,
      ): Promise<object> => {
        if ((await Promise.race([exchange(id), cluster.sleep(timeoutMs)])) === true) return {}
        throw new BrokerError('TIMEOUT', `${address} does not answer`, { outcome: 'unknown' })
      }
      return stub({ call, close: () => undefined })
    }
    const addresses = hosts.map(({ client }) => client)
    this.#client = new FailoverClient(addresses, 'simulated', open, cluster.clock)
    this.#producers = producers
  }

  /** The client port in use. */
  get address(): string {
    return this.#client.address
  }

  async send(): Promise<void> {
    const request = { id: this.#producers.newId() }
    await this.#client.call('SendMessage', request, { timeoutMs: 10_000, allowsBackup: true })
  }
}

function transfer(flow: Flow, bytes: number): Promise<void> {
  return new Promise((resolve) => {
    let left = bytes
    const arrive = ({ length }: Buffer): void => {
      left -= length
      if (left === 0) resolve()
    }
    flow(undefined, arrive, Buffer.alloc(bytes))
  })
}
