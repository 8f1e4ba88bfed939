/** LayerService: the stream over which the coordinator sends requests to the Kubernetes layer. */
import type { LayerServiceService } from '@keelson/shared/api'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { requireWriteAccess } from '../authorization.ts'
import type { CurrentTerm } from '../term.ts'
import { monitorApps } from './monitor.ts'

/** LayerService. */
export function layerHandlers(current: CurrentTerm): ServiceHandlers<typeof LayerServiceService> {
  return {
    async answerQuestions(stream, context) {
      requireWriteAccess(context)
      const term = current()
      const layer = term.layers.accept({
        offer: ({ id, request, ...question }) =>
          stream.offer({ ...question, id: BigInt(id), request: Buffer.from(request) }),
        close: (error) => stream.close(error),
      })

      const monitoring = new AbortController()
      void monitorApps(term, context, monitoring.signal)

      try {
        for await (const { id, result } of stream) {
          layer.answered({ id: Number(id), ...(result && { [result.$case]: result.value }) })
        }
      } finally {
        monitoring.abort()
        layer.ended()
      }
    },
  }
}
