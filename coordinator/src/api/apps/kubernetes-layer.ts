/** LayerService: the stream over which the coordinator sends requests to the Kubernetes layer. */
import type { LayerServiceService } from '@keelson/shared/api'
import type { CallContext, ServiceHandlers, UnaryMethod } from '@keelson/shared/grpc'
import { requireWriteAccess, rpcMethodName } from '../authorization.ts'
import { tenantOf } from '../tenancy/index.ts'
import type { CurrentTerm, Term } from '../term.ts'

/** LayerService. */
export function layerHandlers(current: CurrentTerm): ServiceHandlers<typeof LayerServiceService> {
  return {
    async answerQuestions(stream, context) {
      requireWriteAccess(context)
      const layer = current().layers.accept({
        offer: ({ id, request, ...question }) =>
          stream.offer({ ...question, id: BigInt(id), request: Buffer.from(request) }),
        close: (error) => stream.close(error),
      })
      try {
        for await (const { id, result } of stream)
          layer.answered({ id: Number(id), ...(result && { [result.$case]: result.value }) })
      } finally {
        layer.ended()
      }
    },
  }
}

/** Forwards a call, with the tenant that the caller is limited to. */
export async function forwardToLayer<Request, Response>(
  { layers }: Pick<Term, 'layers'>,
  method: UnaryMethod<Request, Response>,
  request: Request,
  context: CallContext,
): Promise<Response> {
  const response = await layers.ask({
    method: rpcMethodName(method.path),
    request: method.requestSerialize(request),
    tenant: tenantOf(context) ?? '',
  })
  return method.responseDeserialize(Buffer.from(response))
}
