/** What `import ... from 'dledger/testing'` gives. Names are only added here, never removed. */
/// <reference lib="esnext.disposable" preserve="true" />
export { startBroker } from './start-broker.ts'
export type { BrokerOptions, CaughtUpOptions, ListedMessage, Member, TestBroker } from './api.ts'
