/** The Remoting side of a name server. */
import type { RemotingFrontEnd } from '../../namesrv/server.ts'
import { ResponseCode } from '../codes.ts'
import { ClassicRoutes } from './classic-routes.ts'
import { serveNameConnection } from './name-connection.ts'
import { answerNameRequest } from './name-requests.ts'

/** For `NameServerDependencies.remoting`. */
export const nameFrontEnd: RemotingFrontEnd = (table, clock) => {
  const routes = new ClassicRoutes(table, () => clock.mono())
  return (socket, gate) => {
    const facts = { routes, listenPort: socket.localPort ?? 0 }
    return serveNameConnection(socket, (command) => {
      const refusal = gate.admitRequest(true)
      return refusal === undefined
        ? answerNameRequest(facts, command)
        : { code: ResponseCode.SYSTEM_BUSY, remark: refusal }
    })
  }
}
