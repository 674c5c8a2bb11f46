/** One run of a command: the points at which it can be interrupted, and the calls that end with its process. */
import { BrokerError } from '../../../src/base/errors.ts'
import { setLink } from './sites/link.ts'
import { isMemberUnit, powerOff } from './units.ts'
import { type Host, type Owner, Violation, type World } from './world.ts'

export interface Interruption {
  /** `killed` ends the command and its scripts. After a `power cut` of the point's host or a `link cut`, the command continues. */
  readonly kind: 'killed' | 'power cut' | 'link cut'
  readonly before: string
}

class Killed extends Error {}

export class Session {
  readonly world: World
  readonly owner: Owner
  /** The points that were reached, each as `HOST: WORK` or `WORK`. */
  readonly points: string[] = []
  /** Resolves when the command is killed, and rejects if the command breaks an invariant or the model fails. */
  readonly ended: Promise<void>
  readonly #interruption: Interruption | undefined
  #end = (_error?: unknown): void => {}
  #isOver = false

  constructor(world: World, owner: Owner, interruption: Interruption | undefined) {
    this.world = world
    this.owner = owner
    this.#interruption = interruption
    this.ended = new Promise((resolve, reject) => {
      this.#end = (error) => (error instanceof Killed ? resolve() : reject(error))
    })
  }

  get isOver(): boolean {
    return this.#isOver
  }

  /** Rule: every change of a host or a cluster follows a point. */
  point(work: string, host?: Host): void {
    const name = host === undefined ? work : `${host.name}: ${work}`
    const count = this.points.filter((one) => one === name || one.startsWith(`${name} #`)).length
    const label = count === 0 ? name : `${name} #${count + 1}`
    this.points.push(label)
    if (
      host?.owner !== undefined &&
      host.owner !== this.owner &&
      Object.keys(host.enabled).some(isMemberUnit)
    )
      throw new Violation(`a command of ${this.owner} changes a host of ${host.owner} (${label})`)
    if (label !== this.#interruption?.before) return
    if (this.#interruption.kind === 'link cut') {
      setLink(this.world, 'cut')
      if (host?.isCutOff !== true) return
    } else if (this.#interruption.kind === 'killed' || host === undefined) throw new Killed()
    else powerOff(host)
    throw new BrokerError('INCOMPLETE', `${host.name}: the connection was lost`)
  }

  /** The methods of `port`, which never return once the command is over. No handler of the command sees a kill. */
  guard<Port extends object>(port: Port): Port {
    const guarded =
      (method: (...values: unknown[]) => unknown) =>
      async (...values: unknown[]): Promise<unknown> => {
        try {
          if (!this.#isOver) {
            const result = method(...values)
            return result instanceof Promise ? await result : result
          }
        } catch (error) {
          if (error instanceof BrokerError) throw error
          this.#isOver = true
          this.#end(error)
        }
        return new Promise(() => {})
      }
    return Object.fromEntries(Object.entries(port).map(([name, method]) => [name, guarded(method)])) as Port
  }
}

/** A port whose methods may also return at once. */
export type Immediate<Port> = {
  [Name in keyof Port]: Port[Name] extends (...values: infer Values) => Promise<infer Result>
    ? (...values: Values) => Result | Promise<Result>
    : never
}

/** Fails as a script on `host` does. */
export function fail(host: Pick<Host, 'name'>, reason: string): never {
  throw new BrokerError('INCOMPLETE', `${host.name}: ${reason}`)
}
