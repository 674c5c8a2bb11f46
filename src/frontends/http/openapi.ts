/** The OpenAPI description of the HTTP API. `npm run generate` writes it to docs/reference/openapi.json. */
import { z } from 'zod'
import { ACK, BATCH, EXTEND, IDEMPOTENCY_KEY, NO_QUERY, RECEIVE_QUERY, SEND_QUERY } from './schemas.ts'

const ERROR = z.object({
  code: z.string().describe('The cause, such as TOPIC_NOT_FOUND.'),
  message: z.string(),
  outcome: z.enum(['none', 'unknown']).describe('With `unknown`, the request may have taken effect.'),
})
const SENT = z.object({ messageId: z.string() })
const RECEIVED = z.object({
  messageId: z.string(),
  receipt: z.string(),
  body: z.string().optional().describe('Present if the body is UTF-8 text.'),
  bodyBase64: z.string().optional().describe('Present for any other body.'),
  tag: z.string().optional(),
  keys: z.array(z.string()),
  properties: z.record(z.string(), z.string()),
  attempt: z.int32().min(1),
  messageGroup: z.string().optional(),
  priority: z.int32().optional(),
  deliverAt: z.string().meta({ format: 'date-time' }).optional(),
  storedAt: z.string().meta({ format: 'date-time' }),
  queueId: z.int32().min(0),
  offset: z.string().describe('The position in the queue, as a decimal 64-bit number.'),
})
const SCHEMAS = {
  Batch: BATCH,
  Ack: ACK,
  Extend: EXTEND,
  Sent: SENT,
  BatchSent: z.object({ results: z.array(SENT) }),
  Received: z.object({ messages: z.array(RECEIVED) }),
  ReceiptResults: z.object({ results: z.array(z.object({ receipt: z.string(), error: ERROR.optional() })) }),
  Failure: z.object({ error: ERROR }),
}
const FAILURES = Object.entries({
  400: 'The request is invalid.',
  401: 'The credentials are missing or wrong.',
  403: 'A permission is missing, TLS is required, or the request has an Origin header.',
  404: 'The topic or consumer group does not exist.',
  413: 'The request or a message is too large.',
  415: 'The body has a compression other than gzip.',
  429: 'A quota or limit was reached, and nothing was stored. See Retry-After.',
  431: 'The URL and the headers are too large.',
  503: 'The broker is unavailable, and nothing was stored. See Retry-After.',
  504: 'The outcome is unknown.',
})

const TOPIC = z.object({ topic: z.string().min(1) })
const NAMESPACE = z.object({ 'x-mq-namespace': z.string().optional() })
const TRACE = z.string().optional().describe('Stored as a property of the same name.')
const PRODUCER = [
  ...parametersOf('path', TOPIC),
  ...parametersOf(
    'header',
    NAMESPACE.extend({ 'Idempotency-Key': IDEMPOTENCY_KEY, traceparent: TRACE, tracestate: TRACE }),
  ),
]
const CONSUMER = [
  ...parametersOf('path', TOPIC.extend({ group: z.string().min(1) })),
  ...parametersOf(
    'header',
    NAMESPACE.extend({
      'x-mq-worker': z
        .string()
        .optional()
        .describe('Names the worker in client lists. Default: its IP address.'),
    }),
  ),
]
const RAW = { 'application/octet-stream': { schema: { type: 'string', format: 'binary' } } }

export const OPENAPI: object = {
  openapi: '3.1.0',
  info: {
    title: 'dledger HTTP API',
    version: '1',
    description:
      'The schemas give the canonical forms. Other unambiguous forms, such as null for an unset field, are accepted too. A request body may have Content-Encoding: gzip.',
  },
  security: [{}, { basic: [] }],
  paths: {
    '/v1/topics/{topic}/messages': {
      parameters: PRODUCER,
      post: operation(
        'send',
        'Send the body as one message, with Content-Type and ce-* headers as properties',
        SEND_QUERY,
        'Sent',
        RAW,
      ),
    },
    '/v1/topics/{topic}/batch': {
      parameters: PRODUCER,
      post: operation('sendBatch', 'Store all messages or none', NO_QUERY, 'BatchSent', json('Batch')),
    },
    '/v1/topics/{topic}/groups/{group}/receive': {
      parameters: CONSUMER,
      post: operation('receive', 'Wait for messages and claim them', RECEIVE_QUERY, 'Received'),
    },
    '/v1/topics/{topic}/groups/{group}/ack': {
      parameters: CONSUMER,
      post: operation('ack', 'Acknowledge messages', NO_QUERY, 'ReceiptResults', json('Ack')),
    },
    '/v1/topics/{topic}/groups/{group}/extend': {
      parameters: CONSUMER,
      post: operation(
        'extend',
        'Extend claims and get new receipts',
        NO_QUERY,
        'ReceiptResults',
        json('Extend'),
      ),
    },
  },
  components: {
    securitySchemes: { basic: { type: 'http', scheme: 'basic', description: 'Accepted only over TLS.' } },
    schemas: Object.fromEntries(
      Object.entries(SCHEMAS).map(([name, schema]) => [name, jsonSchemaOf(schema)]),
    ),
    responses: Object.fromEntries(
      FAILURES.map(([status, description]) => [status, { description, content: json('Failure') }]),
    ),
  },
}

function operation(
  operationId: string,
  summary: string,
  query: z.ZodType,
  result: keyof typeof SCHEMAS,
  content?: object,
): object {
  return {
    operationId,
    summary,
    parameters: parametersOf('query', query),
    requestBody: content && { required: true, content },
    responses: {
      200: { description: 'The result.', content: json(result) },
      ...Object.fromEntries(
        FAILURES.map(([status]) => [status, { $ref: `#/components/responses/${status}` }]),
      ),
    },
  }
}

function parametersOf(place: 'path' | 'query' | 'header', shape: z.ZodType): object[] {
  const { properties = {}, required = [] } = jsonSchemaOf(shape)
  return Object.entries(properties).map(([name, schema]) => ({
    name,
    in: place,
    required: required.includes(name),
    schema,
  }))
}

function json(name: keyof typeof SCHEMAS): object {
  return { 'application/json': { schema: { $ref: `#/components/schemas/${name}` } } }
}

function jsonSchemaOf(schema: z.ZodType): z.core.JSONSchema.BaseSchema {
  const described = z.toJSONSchema(schema, { io: 'input' })
  delete described.$schema
  return described
}
