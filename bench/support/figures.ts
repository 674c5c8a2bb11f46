/** Enters the results of a run in a file like docs/figures.json. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { PROGRAM_VERSION } from '../../src/observe/version.ts'

export type Figures = Record<string, number | string>

/** Keeps the figures that are not given, and does nothing without a file. Numbers get three digits and at most two decimals. */
export function writeFigures(file: string, run: string, figures: Figures): void {
  if (file === '') return
  const runs = (existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {}) as Record<string, Figures>
  const entered: Figures = { ...runs[run], version: PROGRAM_VERSION }
  for (const [name, value] of Object.entries(figures)) {
    if (typeof value === 'string') entered[name] = value
    else if (Number.isFinite(value))
      entered[name] = Number(value < 10 ? value.toFixed(2) : value.toPrecision(3))
    else throw new Error(`${run}.${name} is ${value}: a turn delivered nothing`)
  }
  writeFileSync(file, `${JSON.stringify({ ...runs, [run]: entered }, undefined, 2)}\n`)
}
