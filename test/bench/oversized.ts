/** Benchmarks the refusal of oversized requests, for every method over gRPC and HTTP. */
import { type DescMethod, ScalarType } from '@bufbuild/protobuf'
import { CODES } from '@keelson/shared/errors'
import { MESSAGE_LIMIT_BYTES } from '@keelson/shared/grpc'
import { connectRaw } from '../request-limits/client.ts'
import {
  type LimitCase,
  limitsIn,
  METHODS,
  pathOf,
  requestOfSize,
  routeOf,
  toProtobuf,
} from '../request-limits/requests.ts'
import { startCluster } from './cluster.ts'
import type { Note } from './figures.ts'
import { median } from './measure.ts'

/** Just below the size at which the transport refuses a message unread. */
const FULL = MESSAGE_LIMIT_BYTES - 65_536
/** More entries than the coordinator reads after it has found a list too long. */
const MANY = 110_000

type Oversized = readonly [method: DescMethod, what: string, encoded: Buffer | string]

/** The CPU time of the coordinator's main thread per refusal. */
export async function benchOversized(note: Note): Promise<void> {
  // Encoding takes long enough for an open connection to miss its keepalives.
  const requests = [...overFieldLimits(), ...overRequestLimits()]

  await using cluster = await startCluster(1)
  const { authority, server, token } = cluster.access
  using client = connectRaw(server, authority)
  const costs: { readonly ms: number; readonly what: string }[] = []

  for (const [method, field, encoded] of requests) {
    const what = `${method.name}, ${field}, ${typeof encoded === 'string' ? 'HTTP' : 'gRPC'}`
    const before = await cluster.threadSeconds()
    const status = await client.send(routeOf(method), encoded, token)
    costs.push({ what, ms: ((await cluster.threadSeconds()) - before) * 1_000 })

    const { code, message } = status.results?.[0] ?? status
    const isRefused = code === CODES.INVALID_ARGUMENT && message.includes(': at most ')
    if (!isRefused) throw new Error(`${what} was not refused for its size: ${message}`)
  }

  costs.sort((a, b) => b.ms - a.ms)
  process.stderr.write(`  the slowest of ${costs.length} requests:\n`)

  for (const { ms, what } of costs.slice(0, 10)) {
    process.stderr.write(`    ${ms.toFixed(1)} ms: ${what}\n`)
  }

  const cpu = { unit: 'ms', better: 'lower' } as const
  note({
    name: 'CPU of an oversized request, median',
    value: median(costs.map(({ ms }) => ms)),
    ...cpu,
  })
  note({ name: 'CPU of an oversized request, maximum', value: costs[0]!.ms, goal: 50, ...cpu })
}

/** One field of each method that is too long, and each type of limit at its worst. */
function* overFieldLimits(): Generator<Oversized> {
  const seen = new Set<string>()
  for (const method of METHODS) {
    const limits = limitsIn(method.input).filter(({ max }) => max < FULL)
    const first = limits.find(({ option }) => option === 'maxLength')

    for (const limit of limits) {
      const isNewType = !seen.has(typeOfLimit(limit))
      if (limit !== first && !isNewType) continue

      seen.add(typeOfLimit(limit))

      const json = requestOfSize(limit, isNewType ? largestSize(limit) : limit.max + 65_536)
      const what = `${limit.option} of ${pathOf(limit)}`
      yield [method, what, toProtobuf(method.input, json)]
      if (routeOf(method).startsWith('/keelson.v1.')) yield [method, what, JSON.stringify(json)]
    }
  }
}

function largestSize({ fields, option }: LimitCase): number {
  if (option === 'maxItems') return MANY

  // Bytes grow by a third in JSON.
  return fields.at(-1)!.scalar === ScalarType.BYTES ? FULL * 0.75 : FULL
}

function typeOfLimit({ fields, option }: LimitCase): string {
  const { fieldKind, message, scalar } = fields.at(-1)!
  const value = message?.typeName.startsWith('keelson.') ? 'message' : (message?.name ?? scalar)
  return `${option} ${fieldKind} ${value}`
}

/** The requests that are most expensive to scan. */
function* overRequestLimits(): Generator<Oversized> {
  const batch = METHODS.find(({ name }) => name === 'BatchCreateVolumes')!
  const fill = (text: string): string => text.repeat(FULL / Buffer.byteLength(text))
  const nodes = Array(1_000).fill('n')
  const nested = { requests: Array(256).fill({ spec: { nodes, rules: { nodes } } }) }
  const named = (name: string) => ({ requests: [{ name }] })

  for (const [what, json] of [
    ['full lists in a full batch', nested],
    ['multibyte characters', named(fill('é'))],
    ['escapes', named('"'.repeat(FULL / 2))],
  ] as const) {
    yield [batch, what, toProtobuf(batch.input, json)]
    yield [batch, what, JSON.stringify(json)]
  }

  yield [batch, 'unknown fields', Buffer.alloc(FULL, '7800', 'hex')]
  yield [batch, 'unknown fields', `{"x":[${fill('{},')}1]}`]
  yield [batch, 'duplicate fields', `{${fill('"requests":[],')}"x":1}`]
  yield [batch, 'a field name', `{"${fill('x')}":1}`]
  yield [batch, 'a number', `{"requests":[{"spec":{"sizeBytes":${fill('9')}}}]}`]
  yield [batch, 'nesting', fill('[')]
}
