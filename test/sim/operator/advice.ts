/** An operator who does what the messages say, and knows nothing else but which hosts are off or lack their disk. */
import type { Outcome } from './commands.ts'
import { fileOf, hostsIn } from './edits.ts'
import { directory } from './events.ts'
import { answers, type Host, hostNamed, type World } from './world.ts'

interface Reading {
  readonly world: World
  readonly outcome: Outcome
  /** The failed command, and its directory. */
  readonly line: string
  readonly name: string
}

/** Returns the steps, or none if the advice does not apply. `words` are the groups of the pattern. */
type Rule = (reading: Reading, ...words: string[]) => readonly string[]

/** The first rule that yields steps is followed. */
const RULES: readonly (readonly [RegExp, Rule])[] = [
  [/Correct the hosts in staging/, ({ world }) => [`in staging replace ${hostsIn(fileOf(directory(world, 'staging'))).join(',')} with x,y,z; deploy staging`]],
  [/Mount the disk/, ({ world, line }) => andRepeat(mounts(world), line)],
  [/a restore is unfinished: repeat "dledger (restore [^"]+)"/, (_, command) => [command]],
  [/is unfinished: repeat it with (.+)/, ({ name }, options) => [`restore ${name} ${options}`]],
  [/Run "dledger (pull \w+)", and make your edits again/, (_, command) => [command]],
  [/run "dledger pull NEW_DIRECTORY (--host \w+)"/i, ({ name }, host) => (name === 'staging' ? [] : [`lose ${name}; pull ${name} ${host}`])],
  [/is an older copy, run "dledger (pull \w+)"/, (_, command) => [command]],
  [/add (--without-host [\w,]+)/, ({ line }, flag) => [`${withoutAbsences(line)} ${flag}`]],
  [/add --without-site with its name/, withoutLostSite],
  [/from before a failover.*run "site return"/, ({ name }) => [`return ${name}`]],
  [/finish "site failover" first/, ({ name }) => [`failover ${name} --to west`]],
  [/([\w-]+) has refused the member on (\w+) for good.*--data ([^"]+)"/, ({ line }, _, host, path) => [`on ${host} set aside ${path}; ${line}`]],
  [/on (\w+) was removed from.*--data ([^"]+)"/, ({ line }, host, path) => [`on ${host} set aside ${path}; ${line}`]],
  [/run "dledger-cli member remove (\d+) --broker-group (\w+)"/, ({ line }, id, group) => [`remove member ${id} of ${group}; ${line}`]],
  [/--allow-downtime accepts that/, ({ line }) => (line.includes('--allow-downtime') ? [] : [`${line} --allow-downtime`])],
  [
    /Fix the cause|[Ss]tart (?:these hosts|its other members|its members)|Bring them back|No route to host|connection was lost|does not answer|unfinished on|cannot leave that host out/,
    ({ world, line }) => andRepeat(powerUps(world), withoutAbsences(line)),
  ],
  [/start its (?:other )?members/, ({ world, name, line }) => [`start the members on ${hostsIn(fileOf(directory(world, name))).join(',')}; ${line}`]],
  [/use "dledger restore"/, ({ world, name }) => [`restore ${name} --from /backups${fileOf(directory(world, name)).hostSets[0].sites ? ' --site east' : ''}`]],
]

/** The next step after a failed command; `undefined` if its message gives no advice that applies. */
export function adviceAfter(world: World, outcome: Outcome): string | undefined {
  const reading = { world, outcome, line: outcome.command.line, name: outcome.command.directory }
  for (const [pattern, rule] of RULES) {
    const match = pattern.exec(outcome.error)
    const [step] = match === null ? [] : rule(reading, ...match.slice(1))
    if (step !== undefined) return step
  }
  return undefined
}

/** The events that bring all hosts back. A warning says to disable the units of hosts that would form a second cluster. */
export function powerUps(world: World): string[] {
  const isObsolete = (host: Host): boolean => !host.isCutOff && world.warned.includes(host.name) && Object.keys(host.running).length > 0
  return [
    ...eventOn(world, ({ isOn }) => !isOn, (names) => `power on ${names}`),
    ...eventOn(world, ({ isCutOff }) => isCutOff, (names) => `reconnect ${names}`),
    ...eventOn(world, (host) => world.warned.includes(host.name) && (!answers(host) || isObsolete(host)), (names) => `disable the members on ${names}`),
  ]
}

function mounts(world: World): string[] {
  return eventOn(world, ({ isMounted }) => !isMounted, (names) => `reboot ${names} with the disk`)
}

function eventOn({ hosts }: World, matches: (host: Host) => boolean, event: (names: string) => string): string[] {
  const names = Object.values(hosts).filter(matches).map(({ name }) => name)
  return names.length === 0 ? [] : [event(names.join(','))]
}

function andRepeat(events: readonly string[], line: string): string[] {
  return events.length === 0 ? [] : [[...events, line].join('; ')]
}

function withoutAbsences(line: string): string {
  return line.startsWith('restore') ? line.replace(/ --without-host \S+/, '') : line.replace(/ --without-(?:host|site) \S+/g, '')
}

function withoutLostSite({ world, name, line }: Reading): string[] {
  const sites = Object.entries(fileOf(directory(world, name)).hostSets[0].sites ?? {})
  const lost = sites.filter(([, hosts]) => hosts.every((host) => !answers(hostNamed(world, host))))
  const [[site] = []] = lost
  return lost.length !== 1 || line.includes(`--site ${site}`) || line.includes('--without') ? [] : [`${line} --without-site ${site}`]
}
