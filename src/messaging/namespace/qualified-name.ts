/** The namespaces that may qualify a name. Pure. */
import { isName, TOPIC_NAME } from '../../base/text/request-rules.ts'
import { Code } from '../../rpc/generated/apache-enums.ts'
import { refuse } from '../refusal.ts'

/** The longest namespace. It also counts towards the length limit of each name in it. */
export const NAMESPACE_LENGTH_MAX = 64

/** Throws `Refusal` BAD_REQUEST unless a client may use this namespace. */
export function checkNamespace(namespace: string): void {
  if (namespace.length > NAMESPACE_LENGTH_MAX) {
    refuse(Code.BAD_REQUEST, `a namespace has at most ${NAMESPACE_LENGTH_MAX} characters`)
  }
  if (!isName(TOPIC_NAME, namespace) || namespace.includes('%')) {
    refuse(
      Code.BAD_REQUEST,
      `namespace ${JSON.stringify(namespace)} may contain only letters, digits and | _ -`,
    )
  }
}
