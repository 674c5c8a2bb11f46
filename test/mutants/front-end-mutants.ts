/** Bugs on a request's way in: routing, access control, the Remoting front end, and what a client is told. */
import { mutantsOf } from './mutant.ts'

export const FRONT_END_MUTANTS = [
  ...mutantsOf('rpc/transport/proxy-gate.ts', null, [
    ['ignores the prefix length of a trusted subnet', 'address, Number(bits),', 'address, 0,'],
    ['believes the PROXY header of any address', ' || !this.#trusted.check(from, familyOf(from))', ''],
  ]),
  ...mutantsOf('rpc/streams/web-socket-gate.ts', null, [
    [
      'gives a foreign web page the client certificate',
      '{ ...opening.peer, certificateName: undefined }',
      'opening.peer',
    ],
  ]),
  ...mutantsOf('rpc/limits/connection-limit.ts', null, [
    ['lets devices take every descriptor', 'Math.max(main.count, kept)', 'main.count'],
  ]),
  ...mutantsOf('broker/groups/write-permission.ts', null, [
    [
      'reopens a closed group for another grace period',
      'if (!isGroupClosed(this.#options.view)) await',
      'await',
    ],
  ]),
  ...mutantsOf('broker/machine/cluster/send-fence.ts', null, [
    ['grants gRPC sends the route grace period', 'isClassic && state.level', 'state.level'],
  ]),
  ...mutantsOf('broker/machine/queue/append-staged.ts', null, [
    [
      'stores a retried staged batch twice',
      'if (original !== undefined) return',
      'if (original === null) return',
    ],
  ]),
  ...mutantsOf('frontends/mqtt/session/send-window.ts', null, [
    ['sends a PUBLISH of QoS 2 before the log has its packet id', 'qos === 2 && isPersistent', 'false'],
  ]),
  ...mutantsOf('frontends/mqtt/session/inbox.ts', null, [
    ['keeps an inbound QoS 2 packet id only in memory', 'qos === 2 && isPersistent ? packetId : 0', '0'],
  ]),
  ...mutantsOf('frontends/mqtt/session/message-cache.ts', null, [
    ['skips the messages that a lagging member lacks', '(found.end > offset || isRetained)', 'true'],
  ]),
  ...mutantsOf('base/deferred-timers.ts', null, [
    ['runs a deferred timer that was cancelled after it started', 'timer.cancel?.()', 'void timer'],
  ]),
  ...mutantsOf('frontends/grpc/send/send-merger.ts', null, [
    ['merges the sends of two clients', '    head.clientId === first.head.clientId &&\n', ''],
    [
      'merges a request that is more than one message',
      '    if (reader.valueEnd !== request.length) return undefined\n',
      '',
    ],
  ]),
  ...mutantsOf('routing/retry.ts', null, [
    ['repeats a request that met a defect', " || error.code === 'INTERNAL') return false", ') return false'],
    ['repeats a call that must not be repeated', '    if (!call.repeatable) throw error\n', ''],
    [
      'forgets that a timed-out attempt may have worked',
      '    // The attempt was in progress, so it may have taken effect.\n    attempts.isUnknown = true\n',
      '',
    ],
    [
      'reports a momentary refusal as final after a lost attempt',
      'mayHaveWorked(attempts.prefix, error)',
      'error',
    ],
  ]),
  ...mutantsOf('routing/router.ts', null, [
    [
      'keeps a finished call in the admission count',
      '      admission.leave(request.byteLength)\n',
      '      admission.leave(0)\n',
    ],
  ]),
  ...mutantsOf('routing/calls/calls.ts', null, [
    [
      'forgets that an administrative change may have happened',
      "call.isReadOnly ? 'none' : error.outcome",
      "'none'",
    ],
  ]),
  ...mutantsOf('routing/calls/registry.ts', null, [
    ['goes on after a violated invariant in a state transfer', 'this.#boundary.guard(answer)', 'answer'],
  ]),
  ...mutantsOf('routing/admission.ts', null, [
    [
      'admits one request beyond the limit',
      'this.#count + count > this.#countMax',
      'this.#count > this.#countMax',
    ],
  ]),
  ...mutantsOf('routing/groups/send-routing.ts', null, [
    ['tries another broker group after an unknown outcome', " && error.outcome === 'none'\n", '\n'],
  ]),
  ...mutantsOf('frontends/grpc/receive/consumer-routing.ts', null, [
    ["hides one broker group's refusal of a subscription", 'replies.find((items) => !isOk(items)) ?? ', ''],
  ]),
  ...mutantsOf('frontends/grpc/proxy.ts', null, [
    ['stops without reporting its last deliveries', '    this.#handedOver.flush()\n', ''],
  ]),
  ...mutantsOf('member/member.ts', null, [
    [
      'keeps the old certificate on the Remoting port',
      '      frontEnds.tell((frontEnd) => frontEnd.setTls?.(settings))\n',
      '',
    ],
  ]),
  ...mutantsOf('dledger/fail-stop-boundary.ts', null, [
    [
      'lets a request catch a violated invariant of a log read',
      '      if (result instanceof Promise) result.catch(this.#observe)\n',
      '',
    ],
  ]),
  ...mutantsOf('rpc/status.ts', null, [
    ["takes a library's status for the server's refusal", " && metadata('content-type') !== undefined", ''],
  ]),
  ...mutantsOf('auth/access-control.ts', null, [
    [
      'accepts the secret of a disabled user',
      'user === undefined || !user.isEnabled) return []',
      'user === undefined) return []',
    ],
    [
      'accepts a previous secret for ever',
      'isExpired ? undefined : previousSecret?.secret',
      'previousSecret?.secret',
    ],
    [
      'accepts a signature that is too old',
      'nowMs < credentials.firstMs || nowMs > credentials.lastMs',
      'nowMs < credentials.firstMs',
    ],
    [
      'pushes under the permissions that a client had when it connected',
      'principal && this.refresh(principal)',
      'principal',
    ],
    ['pushes from a member that may have missed a revocation', '!this.isBehind && this.may(', 'this.may('],
    [
      'names a looked-up topic to anybody',
      'permission.isLookedUp === true && !',
      'permission.isLookedUp === true && ',
    ],
  ]),
  ...mutantsOf('auth/policy.ts', null, [
    [
      'opens dead letters to Topic:*',
      'namesDerivedTopics(selector) ? resource',
      "selector.type === 'Topic' ? resource",
    ],
  ]),
  ...mutantsOf('auth/mqtt-policy.ts', null, [
    [
      'substitutes a client id that has wildcards or levels',
      'UNSAFE_CLIENT_ID.test(clientId)',
      "clientId === ''",
    ],
  ]),
  ...mutantsOf('core/holder/client-access.ts', null, [
    ['keeps allowing the last name after a revocation', '    this.#allowedName = undefined\n', ''],
    ['delivers while its users may be outdated', 'return this.#context.access.isBehind', 'return false'],
  ]),
  ...mutantsOf('auth/guard.ts', null, [
    [
      'names a hidden group in the error of a change',
      'request.includes(name) || ',
      '!request.includes(name) || ',
    ],
  ]),
  ...mutantsOf('auth/remoting-signature.ts', null, [
    ['does not verify the body of a Remoting request', '.update(values).update(body)', '.update(values)'],
  ]),
  ...mutantsOf('frontends/classic/server/access.ts', null, [
    ['lets a user without Create create names', 'resource.type === type &&', 'resource.type !== type &&'],
    [
      'delivers a long poll after a revocation',
      'current : this.#control.authorize(current, this.#needs))',
      'current : undefined)',
    ],
    [
      'serves classic clients under outdated users',
      'if (!isStatus) this.#refuse(',
      'if (isStatus) this.#refuse(',
    ],
  ]),
  ...mutantsOf('frontends/classic/server/server.ts', null, [
    [
      'serves an internal request to clients',
      "return handler?.permissions === 'internal' ? undefined : handler",
      'return handler',
    ],
  ]),
  ...mutantsOf('frontends/classic/server/forward-codec.ts', null, [
    ['drops the confinement of a forwarded request', '(call.isConfined ? CONFINED : 0)', '0'],
    [
      'forwards an unknown outcome as a refusal',
      "outcome: kind === 1 ? 'none' : 'unknown'",
      "outcome: 'none'",
    ],
  ]),
  ...mutantsOf('frontends/classic/server/group-requests.ts', null, [
    [
      'reports a refusal after a lost attempt as final',
      'const isDoubtful = request.isUnknown &&',
      'const isDoubtful = !request.isUnknown &&',
    ],
  ]),
  ...mutantsOf('frontends/classic/server/ordered-lanes.ts', null, [
    ['lets a request overtake a running one of its queue', '      this.#running.add(key)\n', ''],
  ]),
  ...mutantsOf('frontends/classic/producer/reply.ts', null, [
    [
      'delivers a reply to any user with the client id',
      'const query = { ...requester, permission',
      'const query = { clientId: requester.clientId, permission',
    ],
    ["binds a relayed request to the relay's user", '(?!${OWNED})', ''],
    ['takes a reply on any topic', '!header.topic.endsWith(REPLY_SUFFIX)', "header.topic === ''"],
  ]),
  ...mutantsOf('frontends/classic/producer/transactions.ts', null, [
    [
      'lets anybody end a classic transaction',
      "      if (half !== undefined) call.require(onTopic(half.topic, 'Pub'))\n",
      '',
    ],
    [
      'checks back to a producer without Pub',
      "{ producerGroup, permission: onTopic(topic, 'Pub') }",
      '{ producerGroup }',
    ],
    [
      'commits a classic transaction that was rolled back',
      "outcome === COMMIT ? 'commit' : 'rollback'",
      "'commit'",
    ],
  ]),
  ...mutantsOf('frontends/classic/producer/topic-creation.ts', null, [
    [
      'creates a topic for a confined send',
      '{ name, isEnabled, isConfined,',
      '{ name, isEnabled, isConfined: false,',
    ],
  ]),
  ...mutantsOf('frontends/classic/session/registrations.ts', null, [
    [
      'addresses a client id whoever presents it',
      '(user === undefined || (this.#userOf(session) ?? user) === user)',
      'true',
    ],
    ['notifies a consumer that has lost Sub', "[onGroup(query.consumerGroup, 'Sub')]", '[]'],
    [
      'prefers the connection that was heard longest ago',
      'other.heardMono - one.heardMono',
      'one.heardMono - other.heardMono',
    ],
    [
      'never expires a classic producer',
      '        if (heardMono <= oldest) this.#removeProducer(session, group)',
      '        if (heardMono < 0) this.#removeProducer(session, group)',
    ],
    [
      'checks back to any producer group',
      'session.producers.has(producerGroup))',
      'session.producers.size > 0)',
    ],
  ]),
  ...mutantsOf('frontends/classic/session/client-relay.ts', null, [
    [
      'picks one of several users for a bare client id',
      'asked.user === undefined && this.#isEnforcing()',
      'asked.user !== undefined && this.#isEnforcing()',
    ],
    ["takes a client of the caller for another user's", 'user !== caller)', 'user === caller)'],
  ]),
  ...mutantsOf('frontends/classic/codec/frame.ts', null, [
    ["leaves the length field out of a frame's size", 'bytes.readUInt32BE(at) + 4', 'bytes.readUInt32BE(at)'],
    [
      'accepts a header of any size',
      'if (headerBytes > HEADER_BYTES_MAX)',
      'if (headerBytes > FRAME_BYTES_MAX)',
    ],
    [
      'accepts any number of binary header fields',
      'if (count > FIELDS_MAX)',
      'if (count > HEADER_BYTES_MAX)',
    ],
    [
      'measures a remark in characters',
      'BINARY_FIXED_BYTES + Buffer.byteLength(remark)',
      'BINARY_FIXED_BYTES + remark.length',
    ],
    [
      'refuses the numeric header fields of the C++ client',
      "typeof value === 'number' || typeof value === 'boolean'",
      "typeof value === 'boolean'",
    ],
  ]),
  ...mutantsOf('frontends/classic/codec/fields.ts', null, [
    ['accepts a number beyond 64 bits', ' && BigInt.asIntN(64, value) === value', ''],
    ['reads True as false', "text.toLowerCase() === 'true'", "text === 'true'"],
  ]),
  ...mutantsOf('frontends/classic/names/classic-routes.ts', null, [
    ['routes sends to a draining broker group', 'settings.draining ? 0 : WRITE', 'WRITE'],
    ['lets consumers read the alias of a broker group', 'name: alias, perm: WRITE,', 'name: alias, perm,'],
    [
      'gives a retry route for a group that nobody would create',
      'brokers.filter(({ settings }) => settings.autoCreateGroups)',
      '[...brokers]',
    ],
    ['routes sends to a read-only topic', '[2, READ],', '[2, READ | WRITE],'],
    [
      'lists the topics of another cluster',
      '(cluster !== undefined && broker.cluster !== cluster)',
      "cluster === ''",
    ],
  ]),
  ...mutantsOf('frontends/classic/names/name-requests.ts', null, [
    ['answers an unknown topic with an empty route', 'if (parts.length === 0) {', 'if (parts.length < 0) {'],
  ]),
]
