/** Why a node changes its role. */

/** The sentence of each cause, for the log. */
export const ROLE_REASONS = {
  inDoubt: 'what was acknowledged in this term may be lost',
  diverged: 'the leader lacks committed entries',
  twoLeaders: 'two leaders or two logs were seen in one term',
  leaderSilent: 'no leader was heard',
  leaderGone: 'the process of the leader is gone',
  leaderLinkImpaired: 'a majority finds that the links of the leader carry too little data',
  votedForOther: 'another node got the vote',
  electionLost: 'a majority refused',
  transfer: 'the leader hands over to this node',
  preVoteWon: 'a majority would vote for this node',
  elected: 'a majority voted for this node',
  leaderHeard: 'a leader was heard',
  laterTerm: 'a later term was seen',
  demoted: 'this node no longer votes',
  removed: 'this node was removed',
  majoritySilent: 'no majority was heard for an election timeout',
  diskStalled: 'the disk stood still for an election timeout',
  entriesUnreadable: 'entries that are not committed cannot be read',
} as const

export type RoleCause = keyof typeof ROLE_REASONS
