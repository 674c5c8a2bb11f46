/** Opens the peer port, and connects its traffic and its TLS settings to the parts of a member. */
import type { InternalHandlers } from '../routing/internal-calls.ts'
import type { MemberParts } from './assemble.ts'

/** TLS changes are followed until `stop` aborts. */
export async function openPeerPort(parts: MemberParts, stop: AbortSignal): Promise<void> {
  const { link, broker, founding, registrar } = parts
  const { budget } = parts.overload
  link.attach({
    onRaft: (from, body) => {
      if (founding.admitsRaft()) broker.log.received(from, body)
    },
    onConnection: (event) => {
      parts.connections.changed(event)
      founding.connectionChanged(event)
      const isChange = (event.type === 'up' || event.type === 'down') && event.channel === 'raft'
      // Only the registration for classic clients lists the unreachable members.
      if (isChange && parts.frontEnds.facts().classic !== undefined) registrar.poke()
    },
    calls: handlers(parts),
    groupCall: (kind, body, signal) => parts.links.answerOwnGroup(kind, body, signal),
    // A reply may acknowledge a write, so it is never refused. The peer connection bounds the queued bytes.
    chargeReply: (bytes) => {
      budget.overdraw(bytes)
      return () => budget.release(bytes)
    },
    groupLevel: () => broker.machine.level,
  })
  followTls(parts, stop)
  await link.start()
}

function handlers(parts: MemberParts): InternalHandlers {
  const { admin, broker, storage, clock } = parts
  const own: Partial<InternalHandlers> = {
    adminCall: (call) => admin.run(call),
    waitApplied: (index, aborted) => admin.broker.servingHere(index, aborted),
    clock: () => clock.wall(),
    space: () => broker.diskGuard.measuredSpace(),
    memory: async () => parts.memoryLimit.report(),
    fetchLog: (first, bytesMax) => storage.log.integrity.serve(first, bytesMax),
    stateCall: (from, request) => broker.log.states.answer(from, request),
  }
  parts.frontEnds.tell(({ calls }) => Object.assign(own, calls))
  return own as InternalHandlers
}

function followTls(parts: MemberParts, stop: AbortSignal): void {
  const { config, tls, access, logger } = parts
  let logged: readonly string[] = []
  tls.peers.follow(() => {
    if (stop.aborted) return
    parts.link.transport.tlsChanged()
    parts.nameServers.setTls(tls.peers.current)
    parts.registrar.poke()
    const warnings = tls.peers.portNotes(config.listen.peer, access.mode)
    for (const warning of warnings) {
      if (!logged.includes(warning)) logger.warn({ warning }, 'the peer port is open')
    }
    logged = warnings
  })
}
