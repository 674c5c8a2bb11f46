/** The driver for dledger and the floor. */
import { consume, produce } from './grpc-clients.ts'
import { serveTurns } from './serve-turns.ts'

await serveTurns({ produce, consume })
