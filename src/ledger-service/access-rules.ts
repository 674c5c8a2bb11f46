/** The access rules of `dledger.v1.Ledger`. An append never creates a ledger, so it needs no Create permission. */
import { onCluster, onLedger, onSome, type Permission } from '../auth/permission.ts'
import { type AccessRule, type AccessRules, typedRules } from '../auth/rule.ts'
import { BrokerError } from '../base/errors.ts'
import type { LedgerCalls } from '../rpc/generated/ledger-types.ts'
import { cutAppend } from './cut-append.ts'

const SERVICE = 'dledger.v1.Ledger'

export function ledgerRules(): AccessRules {
  const ledger = ({ name }: { readonly name: string }): string => `Ledger:${name}`
  const decoded = typedRules<Omit<LedgerCalls, 'Append' | 'AppendStream'>>(
    SERVICE,
    {
      Read: { requires: (request) => [onLedger(request.ledger, 'Sub')] },
      ReadPage: { requires: (request) => [onLedger(request.ledger, 'Sub')] },
      Status: { requires: (request) => [onLedger(request.ledger, 'Pub', 'Sub', 'Get')] },
      CreateLedger: { requires: ({ name }) => [onLedger(name, 'Create')], change: ledger },
      DeleteLedger: { requires: ({ name }) => [onLedger(name, 'Delete')], change: ledger },
      ListLedgers: {
        requires: () => [onSome('Ledger', 'List', 'Get')],
        filter: ({ ledgers }, caller) => ({
          ledgers: ledgers.filter(({ name }) => caller.may(onLedger(name, 'List', 'Get'))),
        }),
      },
      Trim: {
        requires: (request) => [onLedger(request.ledger, 'Delete')],
        change: (request) => `Ledger:${request.ledger} before ${request.firstIndex}`,
      },
      Transfer: { requires: () => [onCluster('Update')], change: ({ to }) => `Member:${to}` },
      ChangeMembers: {
        requires: 'superUser',
        change: ({ add, replace, remove }) => {
          if (add !== undefined) return `add Member:${add.id} at ${add.peerEndpoint}`
          if (replace === undefined) return `remove Member:${remove?.id ?? 0}`
          return `replace Member:${replace.oldId} by Member:${replace.id} at ${replace.peerEndpoint}`
        },
      },
    },
    ['Append', 'AppendStream'],
  )
  return new Map<string, AccessRule>([
    ...decoded,
    // Uses the handler's own parser, so that the two cannot disagree about the name.
    [`/${SERVICE}/Append`, { requires: (bytes) => [onLedger(cutAppend(bytes).ledger, 'Pub')] }],
    [`/${SERVICE}/AppendStream`, { requires: streamedAppend }],
  ])
}

/** A request without a name goes to the most recently named ledger. The handler itself fails an invalid request. */
function streamedAppend(bytes: Buffer): readonly Permission[] {
  try {
    const { ledger } = cutAppend(bytes)
    if (ledger !== '') return [onLedger(ledger, 'Pub')]
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
  }
  return ANY_LEDGER
}

const ANY_LEDGER = [onSome('Ledger', 'Pub')]
