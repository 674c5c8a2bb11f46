/** All classic cases. */
import { ADMINISTRATION } from './cases/administration.ts'
import { CONSUMING } from './cases/consuming.ts'
import { CROSS_PROTOCOL } from './cases/cross-protocol.ts'
import { FAILOVER } from './cases/failover.ts'
import { NAMESPACES } from './cases/namespaces.ts'
import { POPPING } from './cases/popping.ts'
import { PRODUCING } from './cases/producing.ts'
import { RESETS } from './cases/resets.ts'
import { SECURITY } from './cases/security.ts'
import type { Case } from './scenario.ts'

export const CASES: readonly Case[] = [
  ...PRODUCING,
  ...CONSUMING,
  ...POPPING,
  ...RESETS,
  ...NAMESPACES,
  ...CROSS_PROTOCOL,
  ...ADMINISTRATION,
  ...SECURITY,
  ...FAILOVER,
]
