/** How `apply` decodes the text in a command. */
import { Reader, utf8Text } from '../../../base/bytes.ts'
import { STRICT_TEXT_LEVEL } from '../levels.ts'

/** A reader for the body of a command that is applied at this format level. */
export function commandReader(body: Uint8Array, level: number): Reader {
  return level < STRICT_TEXT_LEVEL ? new LossyTextReader(body) : new Reader(body)
}

/** Drops a leading byte order mark and replaces invalid UTF-8, as every member below `STRICT_TEXT_LEVEL` does. */
class LossyTextReader extends Reader {
  override text16(): string {
    return utf8Text(this.take(this.uint16()))
  }
}
