/** Decides which differences between the observations of two builds break compatibility. Pure. */
import { isDeepStrictEqual } from 'node:util'

export type Json = null | boolean | number | string | readonly Json[] | JsonObject
export interface JsonObject {
  readonly [field: string]: Json
}

export interface Difference {
  /** The name of the observation, followed by the path of the field, as in `cli: topic list > json > topics`. */
  readonly observation: string
  readonly older: Json
  readonly newer: Json
}

export interface Verdict<Correction> {
  /** The differences that no correction names, each with the run that showed it. */
  readonly breaks: readonly (Difference & { readonly run: string })[]
  /** The corrections that match no difference in any run. */
  readonly unused: readonly Correction[]
}

export const ABSENT = '<absent>'

/**
 * An addition to these objects is a difference. A consumer may forward, sign or count all properties of a message, and
 * a new label splits a series, which breaks the queries that match it with another series.
 */
const CLOSED_OBJECTS = ['properties', 'labels']

/** Compares each of the named `runs` with the observations of the older release. A new observation or field passes. */
export function compare<Correction extends Difference>(
  released: JsonObject,
  runs: Readonly<Record<string, JsonObject>>,
  corrections: readonly Correction[],
): Verdict<Correction> {
  const differences = Object.entries(runs).flatMap(([run, observations]) =>
    differencesAt([], released, observations).map((difference) => ({ ...difference, run })),
  )
  return {
    breaks: differences.filter((difference) => !corrections.some((one) => isSame(one, difference))),
    unused: corrections.filter((one) => !differences.some((difference) => isSame(one, difference))),
  }
}

function differencesAt(path: readonly string[], older: Json = ABSENT, newer: Json = ABSENT): Difference[] {
  if (isObject(older) && isObject(newer)) {
    return comparedFields(path, older, newer).flatMap((field) =>
      differencesAt([...path, field], older[field], newer[field]),
    )
  }
  if (Array.isArray(older) && Array.isArray(newer) && older.length === newer.length)
    return older.flatMap((item, index) => differencesAt([...path, `${index}`], item, newer[index]))
  return older === newer ? [] : [{ observation: path.join(' > '), older, newer }]
}

function comparedFields(path: readonly string[], older: JsonObject, newer: JsonObject): string[] {
  // A call with another `result`, such as a refusal in place of a success, is one difference.
  if (path.length === 1 && 'result' in older && older['result'] !== newer['result']) return ['result']
  return Object.keys(CLOSED_OBJECTS.includes(path.at(-1) ?? '') ? { ...older, ...newer } : older)
}

function isObject(value: Json): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function isSame(one: Difference, other: Difference): boolean {
  return (
    one.observation === other.observation &&
    isDeepStrictEqual([one.older, one.newer], [other.older, other.newer])
  )
}
