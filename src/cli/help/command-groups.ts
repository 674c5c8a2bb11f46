/** The commands of both programs, by the headings and in the order of their help. */
import { MQADMIN_COMMANDS } from '../classic/mqadmin-names.ts'

export type CommandGroups = Readonly<Record<string, readonly string[]>>

export const CLI_GROUPS: CommandGroups = {
  'Topics and messages:': ['topic', 'produce', 'consume', 'message', 'trace', 'transaction', 'ledger'],
  'Consumers and clients:': ['group', 'subscription', 'offset', 'dlq', 'client', 'mqtt', 'amqp'],
  'Health and diagnosis:': ['status', 'events', 'doctor', 'debug'],
  'Access control:': ['user', 'acl', 'quota'],
  'Cluster administration:': ['config', 'member', 'cluster', 'site', 'log'],
  'Backup and migration:': ['snapshot', 'data', 'import', 'migrate'],
  'Load and failure tests:': ['bench', 'verify', 'drill'],
  'Compatible with mqadmin:': MQADMIN_COMMANDS,
  'This program:': ['context', 'completion', 'help'],
}

export const SERVER_GROUPS: CommandGroups = {
  'Run on this machine:': ['dev', 'broker', 'namesrv'],
  'Set up a cluster:': ['init', 'deploy', 'pull', 'restore', 'cert'],
  'This program:': ['help'],
}

export function namesIn(groups: CommandGroups): string[] {
  return Object.values(groups).flat()
}
