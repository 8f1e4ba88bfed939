/**
 * Serves gRPC reflection for tools such as grpcurl. It needs no authentication, because proto/ is
 * public. It uses the descriptors that buf built: `@grpc/reflection` rebuilds them and loses the
 * well-known types (see docs/explanation/design-decisions.md).
 */
import { toBinary } from '@bufbuild/protobuf'
import { type FileDescriptorProto, FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import {
  type ServerReflectionRequest,
  type ServerReflectionResponse,
  ServerReflectionService,
} from '@keelson/shared/api'
import { CODES } from '@keelson/shared/errors'
import { descriptors } from '@keelson/shared/fields'
import type { Server } from '@keelson/shared/grpc'

type Answer = NonNullable<ServerReflectionResponse['messageResponse']>

/** Adds reflection, under its present name and the one that older tools ask for. */
export function serveReflection(server: Pick<Server, 'serve'>): void {
  const answer = createReflection()
  const { serverReflectionInfo } = ServerReflectionService
  const path = serverReflectionInfo.path.replace('.v1.', '.v1alpha.')
  for (const method of [serverReflectionInfo, { ...serverReflectionInfo, path }]) {
    server.serve(
      { serverReflectionInfo: method },
      {
        async serverReflectionInfo(session) {
          for await (const request of session) await session.send(answer(request))
        },
      },
    )
  }
}

function createReflection(): (request: ServerReflectionRequest) => ServerReflectionResponse {
  const registry = descriptors()
  const files = new Map([...registry.files].map(({ proto }) => [proto.name, proto]))
  const services = [...files.values()].flatMap((file) =>
    file.service.map((service) => ({ name: `${file.package}.${service.name}` })),
  )

  /** The file with everything it imports, so that one answer is enough. */
  function withImports(file: FileDescriptorProto, into = new Map<string, Uint8Array>()) {
    if (into.has(file.name)) return into

    into.set(file.name, toBinary(FileDescriptorProtoSchema, file))

    for (const name of file.dependency) {
      const imported = files.get(name)
      if (imported) withImports(imported, into)
    }

    return into
  }

  function describe(file: FileDescriptorProto | undefined, asked: string): Answer {
    if (!file) return refusal(`"${asked}" is not known`)

    const fileDescriptorProto = [...withImports(file).values()].map((bytes) => Buffer.from(bytes))
    return { $case: 'fileDescriptorResponse', value: { fileDescriptorProto } }
  }

  function fileOf(symbol: string): FileDescriptorProto | undefined {
    // A method or a field is found by the service or message that has it.
    const owner = registry.get(symbol) ?? registry.get(symbol.slice(0, symbol.lastIndexOf('.')))
    return owner ? files.get(`${owner.file.name}.proto`) : undefined
  }

  return (request) => {
    const { messageRequest } = request
    const respond = (messageResponse: Answer) => ({
      validHost: request.host,
      originalRequest: request,
      messageResponse,
    })

    switch (messageRequest?.$case) {
      case 'listServices':
        return respond({ $case: 'listServicesResponse', value: { service: services } })
      case 'fileByFilename':
        return respond(describe(files.get(messageRequest.value), messageRequest.value))
      case 'fileContainingSymbol':
        return respond(describe(fileOf(messageRequest.value), messageRequest.value))
      default:
        return respond(refusal('this reflection request is not supported'))
    }
  }
}

function refusal(errorMessage: string): Answer {
  return { $case: 'errorResponse', value: { errorCode: CODES.NOT_FOUND, errorMessage } }
}
