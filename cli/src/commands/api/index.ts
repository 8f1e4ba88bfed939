/** `keelson api`: calls any method of the API with a request in JSON or YAML. */
import { resolve } from 'node:path'
import * as api from '@keelson/shared/api'
import { messagesOf, responseToJson } from '@keelson/shared/contract'
import { suggestion } from '@keelson/shared/errors'
import { expandEnumNames, findFieldProblem, requestTypeOf } from '@keelson/shared/fields'
import type { ServiceMethods, UnaryMethod } from '@keelson/shared/grpc'
import { READS } from '../../client/index.ts'
import { usageError } from '../../errors/index.ts'
import { readDocument } from '../../files/index.ts'
import { argument, defineVerb, mutationFlags, safeRetryFlags, text } from '../../verb/index.ts'

/** The methods that answer once, by name. */
function unaryMethods(): ReadonlyMap<string, UnaryMethod<object, object>> {
  const methods = Object.entries(api)
    .filter(([name]) => name.endsWith('ServiceService'))
    .flatMap(([, service]) => Object.values(service as ServiceMethods))
    .filter(({ path, responseStream }) => path.startsWith('/keelson.v1.') && !responseStream)

  return new Map(
    methods.map((method) => [method.path.split('/')[2]!, method as UnaryMethod<object, object>]),
  )
}

/** The noun, which is a verb. */
export const apiVerb = defineVerb({
  name: 'api',
  summary: 'call a method of the API',
  description:
    'The request and the response have the JSON form of the HTTP API. The command asks for no ' +
    'confirmation, and does not wait for an operation. It cannot call methods that stream.',
  args: {
    method: argument('method name, such as GetVolume', async () => [...unaryMethods().keys()]),
  },
  flags: {
    file: text('path', 'file with the request in JSON or YAML, or - for standard input', {
      short: 'f',
      complete: 'file',
    }),
    ...mutationFlags,
    ...safeRetryFlags,
  },
  examples: ['api ListNodes', 'api CreateVolume -f request.json --dry-run'],
  async run({ args, flags: { dryRun, file, requestId }, session }) {
    const methods = unaryMethods()
    const method = methods.get(args.method)
    if (!method) {
      const hint = suggestion(args.method, [...methods.keys()])
      throw usageError(`the API has no method "${args.method}" that answers once${hint}`)
    }

    const { field, typeName } = requestTypeOf(method.path)
    if (dryRun && !field.dryRun && !READS.test(method.path)) {
      throw usageError(`${args.method} has no dry run`)
    }

    const path = file === '-' ? '/dev/stdin' : resolve(session.terminal.directory, file ?? '')
    const fields = file === undefined ? {} : await readDocument(path, file)
    const problem = findFieldProblem(typeName, fields)
    if (problem) throw usageError(`in ${file} ${problem}`)

    const given = messagesOf(method).request.fromJSON(expandEnumNames(typeName, fields))
    const client = await session.client()
    const response = await client.callOnce(method, dryRun ? { ...given, dryRun } : given, requestId)

    const json = responseToJson(method, response)
    await session.print({ json, names: [], human: () => `${JSON.stringify(json, undefined, 2)}\n` })
  },
})
