/** The message of each failure of the checker is one of these promises. */
export const PROMISES = {
  sent: 'a topic has only the messages that were sent to it',
  order: 'the messages of a message group arrive in order',
  once: 'an acknowledged or dropped message is not delivered again',
  backlog: 'a backlog has every message that its subscription is owed',
  stored: 'a message stays in its queue while someone can ask for it',
  announced: 'a command announces the messages that it ends',
  accepted: 'only a named hold, or a large backlog that is kept or whose reader progresses, refuses a send',
  counted: 'every message that a reader has lost is counted',
  excused: 'a reader loses messages only to a hard limit, an operator or a shortage of space',
  balance: 'a balance matches what the clients did',
  // The remaining promises are about liveness.
  delivered: 'every subscription gets what it is owed',
  agreed: 'all broker groups of a topic have the same subscriptions',
  resumed: 'sends resume once the consumers have caught up',
  deleted: 'a message that nobody can ask for is deleted',
  limited: 'a hard limit deletes a message although a reader is owed it',
} as const
