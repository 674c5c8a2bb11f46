/** One program with the public client, from its start to its `close`. It checks that calls settle, and that the close is final. */
import { assert, broken } from '../../../../src/base/assert.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { Client } from '../../../../src/client/api/client-api.ts'
import { DledgerError } from '../../../../src/client/api/dledger-error.ts'
import { assembleClient } from '../../../../src/client/assemble.ts'
import { Connection } from '../../../../src/client/calls/connection.ts'
import { AddressBook, parseEndpoints } from '../../../../src/client/calls/endpoints.ts'
import { MessageIds } from '../../../../src/client/send/message-id.ts'
import type { Cluster } from '../member/cluster.ts'
import type { Host } from '../member/host.ts'
import { Channel, type ClientNetwork } from './channel.ts'
import type { DeliveryOracle, Place } from './delivery-oracle.ts'
import type { ClientFeature } from './plan.ts'
import { ClientProcess } from './process.ts'
import type { SendOracle } from './send-oracle.ts'

/** The time that a close may take. */
const CLOSE_MS_MAX = 2_000
/** The events that an abort or a close causes take no longer. */
const TURN_MS = 1

/** What the applications of a seed share. */
export interface Scene {
  readonly cluster: Cluster
  readonly network: ClientNetwork
  /** The members that clients connect to. */
  readonly hosts: readonly Host[]
  readonly sends: SendOracle
  readonly deliveries: DeliveryOracle
  /** The highest index that an append has reported. */
  appendedIndex: number
  /** The ledger entries that reads have yielded. */
  readonly entries: Place[]
  /** While `faulty`, the applications misbehave too. */
  phase: 'healthy' | 'faulty' | 'healed'
}

export class Application {
  readonly scene: Scene
  readonly prng: Prng
  readonly process: ClientProcess
  readonly client: Client
  #shared = new AbortController()
  #callsOfShared = { count: 0 }
  #closing: Promise<void> | undefined

  constructor(scene: Scene, number: number, prng: Prng) {
    const { cluster, network, hosts } = scene
    const process = new ClientProcess(cluster, `client${number}`)
    const first = prng.below(hosts.length)
    const order = [...hosts.slice(first), ...hosts.slice(0, first)]
    // IP addresses need no resolver.
    const byAddress = new Map(order.map((host) => [`10.0.0.${host.id}:8081`, host]))
    const random = prng.split()
    const connection = new Connection({
      clientId: process.name,
      timeoutMs: prng.pick([15_000, 15_000, 6_000, 40_000]),
      attemptTimeoutMs: prng.pick([5_000, 5_000, 2_000]),
      book: new AddressBook(parseEndpoints([...byAddress.keys()])),
      open: (address) =>
        new Channel(network, process, byAddress.get(address) ?? broken('a host has the address')).services,
      clock: process.clock,
      random: () => random.fraction(),
      atEndOfTurn: (run) => process.at(process.nowMs, run),
      report: ({ code, message }) => {
        cluster.tally.add(`reached: onError with ${code}`)
        cluster.note(`${process.name} reports ${code}: ${message.slice(0, 90)}`)
      },
    })
    const ids = new MessageIds('0'.repeat(12), number, process.clock.wall())
    this.scene = scene
    this.prng = prng
    this.process = process
    this.client = assembleClient({ connection, ids })
  }

  get isClosing(): boolean {
    return this.#closing !== undefined
  }

  has(feature: ClientFeature): boolean {
    return this.scene.cluster.settings.faults.has(feature)
  }

  /** Whether to misbehave now in a way that the seed has. */
  draws(feature: ClientFeature, chance: number): boolean {
    return this.scene.phase === 'faulty' && this.has(feature) && this.prng.chance(chance)
  }

  /** Makes a call of the client, sometimes with the signal that many calls share. */
  async call<T>(start: (options: { readonly signal?: AbortSignal }) => Promise<T>): Promise<T> {
    const isShared = this.draws('aborts', 0.5)
    const [{ signal }, sharing] = [this.#shared, isShared ? this.#callsOfShared : { count: 0 }]
    const release = this.process.hold('calls')
    sharing.count++
    try {
      return await this.process.withSimulatedDate(() => start(isShared ? { signal } : {}))
    } catch (error) {
      if (!(error instanceof DledgerError)) throw error
      assert(error.code !== 'CANCELLED' || (isShared && signal.aborted), 'only its own signal cancels a call')
      assert(error.code !== 'CLOSED' || this.isClosing, 'only a closed client fails with CLOSED')
      throw error
    } finally {
      sharing.count--
      release()
    }
  }

  /** As `call`, for a call that a fault may fail. */
  async attempt<T>(
    start: (options: { readonly signal?: AbortSignal }) => Promise<T>,
    ...refusals: string[]
  ): Promise<T | undefined> {
    const expected = ['UNAVAILABLE', 'BUSY', 'CANCELLED', 'CLOSED', ...refusals]
    return this.call(start).catch((error: unknown) => {
      if (!(error instanceof DledgerError) || !expected.includes(error.code)) throw error
      return undefined
    })
  }

  async abortSharedSignal(): Promise<void> {
    const [controller, calls] = [this.#shared, this.#callsOfShared]
    this.#shared = new AbortController()
    this.#callsOfShared = { count: 0 }
    this.scene.cluster.tally.add('reached: call aborted', calls.count)
    controller.abort()
    await this.process.sleep(TURN_MS)
    assert(calls.count === 0, 'an abort settles the calls of its signal', calls)
  }

  /** Closes after this many further events of the process, among the promise jobs that follow the last one. */
  closeAfter(steps: number): void {
    let stepsLeft = steps
    const close = async (): Promise<void> => {
      for (let jobs = this.prng.below(12); jobs > 0; jobs--) await Promise.resolve()
      await this.close()
    }
    const step = (): void => {
      if (stepsLeft-- === 0 && this.scene.phase === 'faulty') this.scene.cluster.spawn(close())
    }
    this.process.onStep = step
    step()
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close())
  }

  async #close(): Promise<void> {
    const { process, scene } = this
    const { name, held, activeMs: startMs } = process
    scene.cluster.note(`${name} closes with ${JSON.stringify(held)}`)
    if (held.calls > 0) scene.cluster.tally.add('reached: close with pending calls')
    await this.client.close()
    process.isClosed = true
    assert(process.activeMs - startMs <= CLOSE_MS_MAX + 2 * TURN_MS, 'a close is bounded', { name })
    await process.sleep(TURN_MS)
    const isEmpty = Object.values(held).every((count) => count === 0)
    assert(isEmpty, 'nothing is pending after the close', { name, ...held })
  }
}
