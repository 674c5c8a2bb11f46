/** The layouts against the protocol definition, so that a new field or method cannot bypass isolation. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { METHOD_LAYOUTS } from '../../../../src/frontends/grpc/namespace/layouts.ts'
import type { NameLayout } from '../../../../src/messaging/namespace/name-rewriter.ts'
import { PROTO_FOLDER } from '../../../../src/rpc/proto-files.ts'
import protobuf from 'protobufjs8'

const root = new protobuf.Root()
root.resolvePath = (_origin, target) => join(PROTO_FOLDER, target)
root.loadSync(['apache/rocketmq/v2/service.proto', 'apache/rocketmq/v2/admin.proto']).resolveAll()

/** Each resource of a message type as `field.field:kind`. */
function definedResources(type: protobuf.Type | null): string[] {
  return (type?.fieldsArray ?? []).flatMap(({ id, name, resolvedType, map }) => {
    if (!(resolvedType instanceof protobuf.Type)) return []
    if (resolvedType.name === 'Resource') return [`${id}:${name.replace(/s$/, '')}`]
    return definedResources(resolvedType).map((rest) => `${id}.${map ? '2.' : ''}${rest}`)
  })
}

function listedResources(layout: NameLayout | undefined): string[] {
  return Object.keys(layout ?? {}).flatMap((id) => {
    const field = layout?.[Number(id)]
    if (typeof field === 'object') return listedResources(field).map((rest) => `${id}.${rest}`)
    return field === 'topic' || field === 'group' ? [`${id}:${field}`] : []
  })
}

test.each(['MessagingService', 'Admin'])('the layouts list exactly the resources of %s', (service) => {
  for (const method of root.lookupService(`apache.rocketmq.v2.${service}`).methodsArray) {
    const layout = METHOD_LAYOUTS.get(`/apache.rocketmq.v2.${service}/${method.name}`)
    const { name, resolvedRequestType, resolvedResponseType } = method
    expect(listedResources(layout?.request), name).toEqual(definedResources(resolvedRequestType).sort())
    expect(listedResources(layout?.response), name).toEqual(definedResources(resolvedResponseType).sort())
  }
})
