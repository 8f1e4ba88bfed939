/**
 * Decodes one agent's messages, with a cache. Most metrics are collected minutes apart but resent
 * with every heartbeat, so unchanged bytes are not decoded again and create no garbage.
 */
import { BinaryReader } from '@bufbuild/protobuf/wire'
import { HardwareReadings, Heartbeat, SessionRequest } from '@keelson/shared/api'
import { agentMessageCodec, hardwareReadingsCodec, heartbeatCodec } from '@keelson/shared/codec'
import type { AgentMessage, HardwareReadings as Metrics } from '@keelson/shared/model'

/** Field numbers of `SessionRequest.heartbeat` and `Heartbeat.readings`. */
const [HEARTBEAT, METRICS] = [2, 1]
/** Metrics from external tools, by field number. */
const SLOW = [
  [10, 'disks'],
  [11, 'memoryModules'],
  [12, 'bmc'],
] as const

/** A smaller message is decoded as quickly as it is cut up. */
const LEAST_BYTES = 256

/** The fields of a message as they are on the wire, by their numbers. */
type Fields = Map<number, Buffer[]>

/** Makes a function that decodes one message after another, as `agentMessageCodec` reads them. */
export function createAgentMessageDecoder(): (bytes: Buffer) => AgentMessage {
  /** As Latin-1: a small Buffer would keep the whole pool that it is cut from. */
  const knownBytes: string[] = []
  let known: Metrics | undefined

  function metricsOf(fields: Fields): Metrics {
    const kept: Partial<Metrics> = {}
    for (const [index, [number, name]] of SLOW.entries()) {
      const bytes = Buffer.concat(fields.get(number) ?? []).toString('latin1')
      if (known?.[name] && knownBytes[index] === bytes) {
        Object.assign(kept, { [name]: known[name] })
        fields.delete(number)
      } else {
        knownBytes[index] = bytes
      }
    }

    // Should this fail, the bytes above are those of nothing that is known.
    known = undefined

    const news = HardwareReadings.decode(joined(fields))
    known = Object.assign(hardwareReadingsCodec.read(news, 'message.heartbeat.readings'), kept)
    return known
  }

  return (bytes) => {
    const request = bytes.length < LEAST_BYTES ? undefined : fieldsOf(bytes)
    const heartbeat = request?.size === 1 ? inside(request, HEARTBEAT) : undefined
    const metrics = heartbeat && inside(heartbeat, METRICS)
    if (!metrics) return agentMessageCodec.read(SessionRequest.decode(bytes), 'message')

    heartbeat.delete(METRICS)

    const rest = heartbeatCodec.read(Heartbeat.decode(joined(heartbeat)), 'message.heartbeat')
    return { type: 'heartbeat', ...rest, readings: metricsOf(metrics) }
  }
}

function fieldsOf(message: Buffer): Fields {
  const fields: Fields = new Map()
  for (const reader = new BinaryReader(message); reader.pos < reader.len;) {
    const from = reader.pos
    const [number, wireType] = reader.tag()
    reader.skip(wireType, number)
    if (!fields.has(number)) fields.set(number, [])

    fields.get(number)!.push(message.subarray(from, reader.pos))
  }

  return fields
}

/** The fields of the message in a field, if it is there once. */
function inside(fields: Fields, number: number): Fields | undefined {
  const [field, another] = fields.get(number) ?? []
  if (!field || another) return undefined

  const reader = new BinaryReader(field)
  reader.tag()
  return fieldsOf(field.subarray(field.length - reader.uint32()))
}

const joined = (fields: Fields) => Buffer.concat([...fields.values()].flat())
