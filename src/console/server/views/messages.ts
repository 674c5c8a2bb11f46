/** The views of the pages for messages, dead letters, delayed messages, transactions and ledgers. */
import type { View } from '../api.ts'
import { deadLetterExportView, deadLetterGroupsView, redriveStepView } from './messages/dead-letters.ts'
import { ledgerEntriesView, ledgerEntryView } from './messages/ledger.ts'
import { delayedMessagesView, transactionView } from './messages/pending.ts'
import { messageSearchView, messageView } from './messages/search.ts'
import { messageTailView } from './messages/tail.ts'

export const MESSAGE_VIEWS: readonly View[] = [
  messageSearchView,
  messageView,
  messageTailView,
  deadLetterGroupsView,
  deadLetterExportView,
  redriveStepView,
  delayedMessagesView,
  transactionView,
  ledgerEntriesView,
  ledgerEntryView,
]
