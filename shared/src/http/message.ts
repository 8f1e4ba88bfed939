/** Parses and validates request bodies, and writes responses, in proto3 JSON. */
import { messagesOf } from '../contract/index.ts'
import { KeelsonError } from '../errors/index.ts'
import { expandEnumNames, findFieldProblem } from '../fields/index.ts'
import type { Method, WebRequest } from '../grpc/index.ts'
import { formatSize } from '../model/index.ts'
import { HttpError } from './status.ts'

const JSON_TYPE = /^application\/json\s*(;\s*charset="?utf-8"?\s*)?$/i

/** The message in the body of a request; none is an empty one. Raises what is wrong with it. */
export async function readMessage(
  request: WebRequest,
  method: Method<unknown, unknown>,
  limitBytes: number,
  screen: (text: string) => Promise<string>,
): Promise<object> {
  const body = await readBody(request, limitBytes)
  const { request: message } = messagesOf(method)
  if (body.length === 0) return message.fromJSON({})

  const value = parse(await screen(decodeUtf8(body)))
  const name = `keelson.v1.${method.path.slice(method.path.lastIndexOf('/') + 1)}Request`
  const problem = findFieldProblem(name, value)
  if (problem) throw new KeelsonError('INVALID_ARGUMENT', `in the body ${problem}`)
  return message.fromJSON(expandEnumNames(name, value))
}

/** A response as JSON. */
export function writeMessage(method: Method<unknown, unknown>, response: unknown): string {
  return JSON.stringify(messagesOf(method).response.toJSON(response as object))
}

async function readBody(request: WebRequest, limitBytes: number): Promise<Buffer> {
  const { headers } = request
  const sizeBytes = Number(headers['content-length'])
  if (sizeBytes === 0) return Buffer.alloc(0)
  if (sizeBytes > limitBytes) throw tooLarge(limitBytes)

  const encoding = headers['content-encoding'] ?? 'identity'
  if (encoding !== 'identity') {
    throw new HttpError(
      415,
      'INVALID_ARGUMENT',
      `content encoding ${encoding} is not supported; send the body uncompressed`,
    )
  }

  const type = headers['content-type'] ?? 'application/json'
  if (!JSON_TYPE.test(type)) {
    const wanted = 'send JSON in UTF-8 with the header Content-Type: application/json'
    throw new HttpError(415, 'INVALID_ARGUMENT', `the body is ${type}; ${wanted}`)
  }

  const chunks: Buffer[] = []
  let readBytes = 0
  try {
    for await (const chunk of request.body) {
      readBytes += chunk.length
      if (readBytes > limitBytes) break

      chunks.push(chunk)
    }
  } catch (cause) {
    throw new KeelsonError('CANCELLED', 'the request was interrupted', { cause })
  }

  if (readBytes > limitBytes) throw tooLarge(limitBytes)
  return Buffer.concat(chunks)
}

function tooLarge(limitBytes: number): HttpError {
  const most = formatSize(limitBytes)
  return new HttpError(413, 'RESOURCE_EXHAUSTED', `the body is larger than the limit of ${most}`)
}

function decodeUtf8(body: Buffer): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(body)
  } catch {
    throw new KeelsonError('INVALID_ARGUMENT', 'the body is not JSON: it is not in UTF-8')
  }
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (cause) {
    throw new KeelsonError('INVALID_ARGUMENT', `the body is not JSON: ${(cause as Error).message}`)
  }
}
