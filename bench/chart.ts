/** Draws the chart of docs/benchmarks.md and rewrites its first table, from the results of `compare`. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { projectFolder } from '../harness/processes.ts'
import { chartOf } from './compare/bar-chart.ts'
import { type Results, withTable } from './compare/results.ts'

const inDocs = (path: string): string => join(projectFolder(), 'docs', path)
const results = JSON.parse(readFileSync(inDocs('images/peers.json'), 'utf8')) as Results
writeFileSync(inDocs('images/peers.svg'), chartOf(results))
writeFileSync(inDocs('benchmarks.md'), withTable(readFileSync(inDocs('benchmarks.md'), 'utf8'), results))
console.log('wrote docs/images/peers.svg and the table in docs/benchmarks.md')
