/** Bugs of JMS over AMQP that lose, duplicate, reorder or leak messages, or skip a permission check. */
import { mutantsOf } from './mutant.ts'

export const AMQP_MUTANTS = [
  ...mutantsOf('broker/machine/amqp/temporaries.ts', null, [
    [
      'trims the unsettled messages of a temporary queue',
      'queue.nextOffset : firstOpen',
      'queue.nextOffset : Math.max(firstOpen, fields.cursor)',
    ],
  ]),
  ...mutantsOf('broker/machine/amqp/settle.ts', null, [
    [
      'lets an AMQP connection settle the claim of another',
      ' && connectionOf(claim) === id',
      ' && connectionOf(claim) !== -id',
    ],
  ]),
  ...mutantsOf('broker/amqp/take-plan.ts', null, [
    [
      'lets a message overtake a waiting one of its JMS group',
      'return (claim.isVisible || claim.isBackingOff) && claim.offset < offset',
      'return (claim.isVisible || claim.isBackingOff) && claim.offset > offset',
    ],
  ]),
  ...mutantsOf('broker/amqp/link-scan.ts', null, [
    [
      'shows a browser a returned message on every page',
      'isVisible && offset >= from',
      'isVisible && offset >= 0',
    ],
  ]),
  ...mutantsOf('frontends/amqp/endpoint/transactions.ts', null, [
    [
      'keeps the deliveries of an AMQP commit that was refused',
      "} else this.#returnReceipts(isShortage(result) ? 'excuse' : 'fail')",
      '} else shared.counters.rolledBack += Number(isShortage(result))',
    ],
  ]),
  ...mutantsOf('frontends/amqp/endpoint/copy-feed.ts', null, [
    [
      'sends a subscriber a new page before the messages it returned',
      ' && this.#returned.length === 0 && page',
      ' && page',
    ],
  ]),
  ...mutantsOf('frontends/amqp/endpoint/producer-link.ts', null, [
    [
      'checks no permission for a transacted AMQP send',
      'permissions.admit(address, bytes.length) ?? transaction?.send(message)',
      'transaction === undefined ? permissions.admit(address, bytes.length) : transaction.send(message)',
    ],
  ]),
  ...mutantsOf('frontends/amqp/access/client-permissions.ts', null, [
    [
      'lets a JMS subscriber keep a group that was revoked',
      'flatMap((source) => toReceive(source, containerId))',
      'flatMap((source) => toReceive(source, containerId).slice(0, 1))',
    ],
  ]),
]
