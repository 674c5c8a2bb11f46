/** The requests of mqadmin and other tools to a broker. */
import type { Handler } from '../api.ts'
import { accessHandlers } from './access.ts'
import { configHandlers } from './broker-config.ts'
import { catalogHandlers } from './catalog.ts'
import { connectionHandlers } from './connections.ts'
import type { AdminContext } from './context.ts'
import { liteTopicHandlers } from './lite-topics.ts'
import { messageHandlers } from './messages.ts'
import { nameServerHandlers } from './name-server.ts'
import { plainAclHandlers } from './plain-acl.ts'
import { progressHandlers } from './progress.ts'
import { runtimeHandlers } from './runtime.ts'
import { staticTopicHandlers } from './static-topics.ts'
import { statsHandlers } from './stats.ts'
import { storageHandlers } from './storage.ts'

/** The owner starts and stops `context.rates`. */
export function adminHandlers(context: AdminContext): Handler[] {
  const parts = [
    catalogHandlers,
    staticTopicHandlers,
    progressHandlers,
    connectionHandlers,
    messageHandlers,
    nameServerHandlers,
    accessHandlers,
    plainAclHandlers,
    runtimeHandlers,
    statsHandlers,
    configHandlers,
    storageHandlers,
    liteTopicHandlers,
  ]
  return parts.flatMap((handlersOf) => handlersOf(context))
}
