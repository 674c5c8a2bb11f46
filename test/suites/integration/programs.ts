/** What tests do with programs: run `dledger-cli`, edit a configuration, and start a member that must refuse to. */
import { spawn } from 'node:child_process'
import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { parse, stringify } from 'yaml'
import { cliProgram, tryCli } from '../../../harness/clients/cli.ts'
import type { Member } from '../../../harness/member.ts'

const CLI_MS_MAX = 60_000
const END_MS_MAX = 60_000

/** How a program ended. */
export interface Ended {
  readonly code: number
  readonly text: string
}

/** Runs `dledger-cli` to its end. */
export async function cli(...args: readonly string[]): Promise<Ended> {
  const { code, stdout, stderr } = await tryCli(args)
  return { code, text: `${stdout}${stderr}` }
}

/** Runs `dledger-cli` until `isEnough` of what it said, and ends it as a person does, with Ctrl-C. */
export function cliUntil(isEnough: (text: string) => boolean, ...args: readonly string[]): Promise<Ended> {
  const child = spawn(process.execPath, [cliProgram(), ...args])
  let text = ''
  const heard = (chunk: Buffer): void => {
    text += chunk.toString()
    if (isEnough(text)) child.kill('SIGINT')
  }
  child.stdout.on('data', heard)
  child.stderr.on('data', heard)
  const timer = setTimeout(() => child.kill('SIGKILL'), CLI_MS_MAX)
  return new Promise((resolve) => {
    child.once('close', (code, signal) => {
      clearTimeout(timer)
      resolve({ code: code ?? (signal === 'SIGINT' ? 0 : -1), text })
    })
  })
}

/** Starts a member that cannot start, and returns its exit code and what it said to people. */
export async function startInVain(member: Member): Promise<Ended> {
  const before = sizeOf(member.logFile)
  member.start()
  const child = member.process
  if (child === null) throw new Error('the member was not started')
  const code = await new Promise<number>((resolve, reject) => {
    const timer = setTimeout(() => {
      child.kill('SIGKILL')
      reject(new Error(`member ${member.id} did not end:\n${member.log()}`))
    }, END_MS_MAX)
    child.once('exit', (exitCode, signal) => {
      clearTimeout(timer)
      resolve(exitCode ?? (signal === null ? -1 : -2))
    })
  })
  const lines = readFileSync(member.logFile).subarray(before).toString().split('\n')
  return { code, text: lines.filter((line) => line !== '' && !line.startsWith('{')).join('\n') }
}

/** Changes a member's configuration file; a key that is `undefined` is removed. */
export function editConfig(member: Member, change: Readonly<Record<string, unknown>>): void {
  const config = parse(readFileSync(member.configFile, 'utf8')) as Record<string, unknown>
  writeFileSync(member.configFile, stringify({ ...config, ...change }))
}

function sizeOf(file: string): number {
  return statSync(file, { throwIfNoEntry: false })?.size ?? 0
}
