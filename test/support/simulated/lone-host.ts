/** The host of a broker without access control, other members or other broker groups. */
import type { BrokerHost } from '../../../src/broker/broker-options.ts'

export type TestHost = { -readonly [Name in keyof BrokerHost]: BrokerHost[Name] }

export function loneHost(): TestHost {
  return {
    mayUseTopic: () => false,
    isBarred: () => false,
    exitedMembers: () => [],
    groupPeers: () => undefined,
  }
}
