/** Keeps the operator's directories as real files while a command runs, and as part of the world between commands. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import type { Workspace } from './world.ts'

export class Workstation implements Disposable {
  /** The commands sync their files, which is free in memory. */
  readonly root = mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'dledger-operator-'))
  /** By directory, the files that are on disk. */
  readonly #written = new Map<string, Workspace['files']>()

  /** Gives `use` the path of the directory, and takes its changes into `workspace`. */
  async open<Result>(
    name: string,
    workspace: Workspace,
    use: (path: string) => Promise<Result>,
  ): Promise<Result> {
    const path = join(this.root, name)
    const written = this.#written.get(name) ?? {}
    for (const top of new Set(Object.keys(written).map((file) => file.replace(/\/.*/, '/'))))
      if (!Object.keys(workspace.files).some((file) => file.startsWith(top)))
        rmSync(join(path, top), { recursive: true })
    for (const file of Object.keys(written))
      if (!(file in workspace.files)) rmSync(join(path, file), { force: true })
    for (const [file, text] of Object.entries(workspace.files)) {
      if (written[file] === text) continue
      if (!(file in written)) mkdirSync(dirname(join(path, file)), { recursive: true })
      writeFileSync(join(path, file), text)
    }
    try {
      return await use(path)
    } finally {
      const files = existsSync(path) ? filesIn(path, '') : []
      workspace.files = Object.fromEntries(files)
      this.#written.set(name, Object.fromEntries(files))
    }
  }

  [Symbol.dispose](): void {
    rmSync(this.root, { recursive: true })
  }
}

/** The files of replaced hosts are dropped. Only `cert revoke` reads them, and its test supplies them. */
function filesIn(root: string, prefix: string): [string, string][] {
  return readdirSync(join(root, prefix), { withFileTypes: true }).flatMap((entry): [string, string][] => {
    const name = prefix + entry.name
    if (name !== 'RETIRED')
      return entry.isDirectory()
        ? filesIn(root, `${name}/`)
        : [[name, readFileSync(join(root, name), 'utf8')]]
    rmSync(join(root, name), { recursive: true })
    return []
  })
}
