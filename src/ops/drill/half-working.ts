/** The faults in which a link passes some packets and drops others, for drills and the chaos tests. Pure. */

/** A body of this size exceeds the packets that the script `black-hole` lets through. */
export const LARGE_BODY_BYTES = 2_048

const SCRIPTS = ['black-hole', 'lossy', 'trickle', 'stall'] as const
/** `clients` is the client port of one member. The others are the links of that member to its peers. */
const PLACES = ['leader', 'follower', 'clients'] as const

export interface HalfWorking {
  readonly name: `${(typeof SCRIPTS)[number]}-${(typeof PLACES)[number]}`
  readonly place: (typeof PLACES)[number]
  /** The partition script and its arguments. */
  readonly scriptAt: (host: string) => readonly [name: string, ...args: string[]]
}

export const HALF_WORKING: readonly HalfWorking[] = SCRIPTS.flatMap((script) =>
  PLACES.map(
    (place): HalfWorking => ({
      name: `${script}-${place}`,
      place,
      scriptAt: (host) => (place === 'clients' ? [script, '--clients', host] : [script, host]),
    }),
  ),
)
