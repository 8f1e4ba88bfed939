/** Sends a request to the Kubernetes layer. */
import type { CallContext, UnaryMethod } from '@keelson/shared/grpc'
import { rpcMethodName } from '../authorization.ts'
import { tenantOf } from '../tenancy/index.ts'
import type { Term } from '../term.ts'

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
