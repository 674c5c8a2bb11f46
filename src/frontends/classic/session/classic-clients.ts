/** The registry of classic clients: what the features of the Remoting front end share about connections. */
import type { Clock } from '../../../base/ports.ts'
import type { Command, Handler, Members, Request } from '../api.ts'
import { ClientRelay } from './client-relay.ts'
import {
  type ClassicClient,
  type ClientQuery,
  type Registrant,
  Registrations,
  type RegistrationsOptions,
} from './registrations.ts'

export type { ClassicClient, ClientQuery }

export interface ClassicClientsOptions {
  readonly members: Members
  readonly access?: RegistrationsOptions['access']
  readonly clock: Clock
}

/** Every method but `noteSend` reaches the clients of all members of the broker group. */
export class ClassicClients {
  /** The connections of this member. */
  readonly local: Registrations
  readonly #relay: ClientRelay

  constructor({ members, access, clock }: ClassicClientsOptions) {
    this.local = new Registrations({ memberId: members.ownId, access, clock })
    this.#relay = new ClientRelay(this.local, members, () => access?.mode === 'enforce')
  }

  /** For the requests between members. Heartbeats are handled by the consumer feature. */
  handlers(): Handler[] {
    return this.#relay.handlers()
  }

  /** Records the producer group and topic of a send, on its entry member. Allocates nothing for known ones. */
  noteSend(call: Registrant, command: Command, producerGroup: string, topic: string): void {
    this.local.noteSend(call, command, producerGroup, topic)
  }

  /** The matching clients of all reachable members, sorted by id, each once. */
  list(query: ClientQuery = {}): Promise<ClassicClient[]> {
    return this.#relay.list(query)
  }

  /** Whether a user other than the caller has a matching client. */
  isPresentedByOther(query: ClientQuery, { principal }: Pick<Registrant, 'principal'>): Promise<boolean> {
    return this.#relay.isPresentedByOther(query, principal?.name)
  }

  /** Sends a one-way request to one matching client. False if none is connected. */
  send(query: ClientQuery, request: Request): Promise<boolean> {
    return this.#relay.send(query, request)
  }

  /** Sends a request to one matching client and returns its response. Throws as `ClientRelay.request`. */
  request(query: ClientQuery, request: Request, timeoutMs: number): Promise<Command> {
    return this.#relay.request(query, request, timeoutMs)
  }
}
