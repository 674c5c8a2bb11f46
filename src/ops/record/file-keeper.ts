/** Replaces files in the operator's directory without losing their former text. */
import { chmodSync, existsSync, statSync } from 'node:fs'
import { readConfigText } from '../../config/config-text.ts'
import { replaceFile } from '../deploy/deployment-directory.ts'

export class FileKeeper {
  /** The paths of the copies so far. */
  readonly copies: string[] = []

  /** Returns the path of the copy, if the file had another text. The file gets no permission beyond `mode`. */
  write(path: string, text: string, mode: number): string | undefined {
    const before = textOf(path)
    if (before === text) chmodSync(path, statSync(path).mode & mode)
    const copy = before === undefined || before === text ? undefined : this.#keep(path, before)
    replaceFile(path, text, mode)
    return copy
  }

  /** A repeat after an interruption finds its own copy again. */
  #keep(path: string, text: string): string {
    for (let count = 1; ; count++) {
      const copy = `${path}.before-pull${count === 1 ? '' : `-${count}`}`
      if ((textOf(copy) ?? text) !== text) continue
      replaceFile(copy, text, 0o600)
      this.copies.push(copy)
      return copy
    }
  }
}

/** `undefined` if the file does not exist. */
export function textOf(path: string): string | undefined {
  return existsSync(path) ? readConfigText(path, 'file') : undefined
}
