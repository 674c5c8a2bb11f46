/** Builds the parts of a broker that all others use: time, disk space, the scheduler and the message reader. */
import { clockWithDeferredTimers } from '../../base/deferred-timers.ts'
import type { Clock } from '../../base/ports.ts'
import { Scheduler } from '../../base/scheduler.ts'
import { clockInTurns, Turns } from '../../base/turns.ts'
import type { DLedgerServer } from '../../dledger/server.ts'
import type { BrokerOptions } from '../broker-options.ts'
import { ClockMonitor } from '../clock/clock-monitor.ts'
import { LeaderClock } from '../clock/leader-clock.ts'
import type { BrokerContext } from '../context.ts'
import { Matcher } from '../filter/matcher.ts'
import type { DirectoryWatch } from '../groups/directory-watch.ts'
import type { Jobs } from '../jobs.ts'
import type { Reply } from '../machine/commands.ts'
import type { BrokerMachine } from '../machine/index.ts'
import { MessageReader } from '../queue/message-reader.ts'
import { UnreadableMessages } from '../queue/unreadable-messages.ts'
import { DiskGuard } from '../retention/space/disk-guard.ts'
import { floorLearnerJob } from '../retention/floor/floor-learner.ts'
import { GroupDiskSpace } from '../retention/space/group-disk-space.ts'
import type { GroupSettings } from '../settings/group-settings.ts'
import type { Traffic } from '../traffic/traffic.ts'
import { Usage } from '../usage/usage.ts'

/** The parts of a broker that are built before its first job. */
export interface Base {
  readonly options: BrokerOptions
  readonly log: DLedgerServer<Reply>
  readonly jobs: Jobs
  readonly settings: GroupSettings
  readonly traffic: Traffic
  readonly brokerGroups: DirectoryWatch
}

export interface Foundation extends Base {
  readonly context: BrokerContext & { readonly view: BrokerMachine; readonly log: DLedgerServer<Reply> }
  readonly clientClock: Clock
  readonly schedule: (run: () => void) => void
  readonly matcher: Matcher
  readonly diskGuard: DiskGuard
  readonly groupSpace: GroupDiskSpace
  readonly clocks: ClockMonitor
  readonly time: LeaderClock
  readonly usage: Usage
  readonly unreadable: UnreadableMessages
}

/** `stepped` is called when log time has jumped. */
export function wireFoundation(base: Base, stepped: () => void): Foundation {
  const { options, log, jobs } = base
  const { machine: view, clock, logger, schedule = setImmediate, peerSpaces: spaces } = options
  const clientClock = clockWithDeferredTimers(clockInTurns(clock, new Turns(() => clock.mono(), schedule)))
  const scheduler = new Scheduler(clock, schedule, options.turnUnits)
  // The disk guard starts first, so that no other job runs before the free space is known.
  const diskGuard = jobs.add(
    'member',
    new DiskGuard(
      options.disk,
      options.diskReserveBytes,
      clock,
      logger,
      options.diskSharedBy,
      () => options.log.unwrittenBytes,
    ),
  )
  const clocks = jobs.add('member', new ClockMonitor(options.peerClocks, clock, logger))
  const usage = jobs.add('member', new Usage({ machine: view, log, clock, logger }))
  const time = jobs.add('leader', new LeaderClock({ view, log, clock, logger, clocks, stepped }))
  const unreadable = new UnreadableMessages(view, clock, logger)
  const reader = new MessageReader(view, log, unreadable, scheduler)
  const groupSpace = jobs.add(
    'leader',
    new GroupDiskSpace({
      ownId: options.id,
      own: diskGuard,
      spaces,
      isStandby: options.isStandby,
      voters: () => log.status.configuration.configuration.voters,
      clock,
    }),
  )
  jobs.add('member', floorLearnerJob({ own: diskGuard, spaces, retained: log.retained }))
  const context = { view, log, reader, clock, now: () => time.now(), logger, scheduler }
  const matcher = new Matcher(scheduler)
  return {
    ...base,
    context,
    clientClock,
    schedule,
    matcher,
    diskGuard,
    groupSpace,
    clocks,
    time,
    usage,
    unreadable,
  }
}
