/** A member or name server as the supervisor of a development cluster sees it, in a child process or in its own. */
import type { ChildMessage } from '../../config/config.ts'
import type { MemberOrder } from './control.ts'

/** The argument with which the supervisor starts a member's process. It is no command without an IPC channel. */
export const MEMBER_ENTRY = 'dev-member'

export interface ServerPlan {
  readonly command: 'broker' | 'namesrv'
  readonly configFile: string
  readonly logFile: string
  /** A member carries these out before it opens any connection. */
  readonly firstOrders: readonly MemberOrder[]
}

export interface ServerEvents {
  message(message: ChildMessage): void
  ended(code: number | null, signal: string | null): void
}

/** One run of a server. `stop` and `kill` resolve after the `ended` event. */
export interface DevServer {
  readonly pid: number
  readonly isPaused: boolean
  /** Rejects with the member's error. A paused member replies once it is resumed. */
  order(order: MemberOrder): Promise<void>
  pause(): void
  resume(): void
  stop(): Promise<void>
  kill(): Promise<void>
}

export type Launch = (plan: ServerPlan, events: ServerEvents) => DevServer

/** What a member's process receives. The first message has the `firstOrders`. */
export interface OrderMessage {
  readonly id: number
  readonly orders: readonly MemberOrder[]
}
