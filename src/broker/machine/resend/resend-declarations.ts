/**
 * Declares and applies the commands of `produce --resend`. One `apply` stores a copy and records its origin, so a repeat stores
 * nothing, and a restore that loses the copy loses its record too.
 */
import { logPosition } from '../../../base/brand.ts'
import { viewOf } from '../../../base/bytes.ts'
import { BYTES32, choice, list, struct } from '../../../base/encoding/layout.ts'
import type { CommandTable } from '../codec/declaration.ts'
import type { Reply } from '../commands.ts'
import { APPEND_KIND } from '../ledger/append-codec.ts'
import { isLedgerReply } from '../ledger/commands.ts'
import { ORIGINS_LEVEL } from '../levels.ts'
import { send } from '../queue/send.ts'
import { DONE, type MachineState, refused } from '../state.ts'
import { CHECK, ORIGIN } from './origin-set.ts'
import { RESENT_KINDS, type Resend, resentKey } from './resend-commands.ts'

const ITEMS = list(struct({ origin: ORIGIN, body: BYTES32 }))

export const RESEND_COMMANDS = {
  resend: {
    kind: 146,
    versions: [
      { level: ORIGINS_LEVEL, layout: struct({ target: CHECK, kind: choice(RESENT_KINDS), items: ITEMS }) },
    ],
    apply: resend,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  noteRecalls: {
    kind: 147,
    versions: [{ level: ORIGINS_LEVEL, layout: struct({ sends: list(ORIGIN) }) }],
    apply: ({ recalled }, { sends }) => {
      for (const one of sends) if (!recalled.has(one)) recalled.add(one)
      return DONE
    },
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
} satisfies Partial<CommandTable>

function resend(
  state: MachineState,
  { target, kind, items }: Resend,
  _position: number,
  bufferPosition: number,
): Reply {
  let count = 0
  for (const { origin, body } of items) {
    const key = resentKey(target, origin)
    if (state.resent.has(key)) continue
    const refusal = body.length === 0 ? undefined : store(state, kind, body, bufferPosition + body.byteOffset)
    if (refusal !== undefined) return count === 0 ? refusal : { type: 'resent', count }
    state.resent.add(key)
    count++
  }
  return { type: 'resent', count }
}

/** Returns a reply only if nothing was stored. */
function store(
  state: MachineState,
  kind: Resend['kind'],
  body: Uint8Array,
  position: number,
): Reply | undefined {
  if (kind !== 'append') {
    const reply = send(state, viewOf(body), 0, body.length, position, kind === 'sendToQueue')
    return reply.type === 'sent' ? undefined : reply
  }
  const reply = state.applyInPart?.(APPEND_KIND, viewOf(body), 0, body.length, logPosition(position))
  if (reply === undefined || !isLedgerReply(reply)) return refused('LEDGER_NOT_FOUND', 'there are no ledgers')
  return reply.type === 'refused' ? refused(reply.code, reply.message) : undefined
}
