/** LayerService: the coordinator's requests to the Kubernetes layer, and its reports on apps. */
import type { LayerServiceService, ReportAppRequest } from '@keelson/shared/api'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { type DueApp, dueApps } from '../../kinds/index.ts'
import { classKey } from '../../state/index.ts'
import { requireWriteAccess } from '../authorization.ts'
import { authorizeMutation } from '../mutation.ts'
import type { CurrentTerm } from '../term.ts'
import { monitorApps } from './monitor.ts'

/** Keeps a response with the largest definitions below the size of a message. */
const RESTORES_AT_ONCE = 8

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

    async reportApp(request, context) {
      const { submit } = authorizeMutation(current, context)
      const { classStorageBytes, cpuMillis, createdAtSeconds, memoryBytes, ...report } = request
      const amounts = amountsOfApp(request)
      if (report.uid === '') await submit('ForgetApp', { app: report.app })
      else await submit('ReportApp', { ...report, amounts, createdAt: createdAtSeconds * 1_000 })

      return {}
    },

    async reportAppRestores({ results }, context) {
      const { submit, term } = authorizeMutation(current, context)
      for (const { operation, ...result } of results) {
        await submit('ReportAppRestore', { operation, result })
      }

      // Those that wait for something else must not keep the others from their turn.
      const hasTried = ({ operation }: DueApp): number =>
        Number(results.some((one) => one.operation === operation))

      const due = dueApps(term.pipeline.state).toSorted((a, b) => hasTried(a) - hasTried(b))

      await term.pipeline.settled()
      return { restores: due.slice(0, RESTORES_AT_ONCE) }
    },

    async reportFailures({ failures }, context) {
      requireWriteAccess(context)
      const { clock, layerFailures } = current()
      const seenAt = clock.now()

      layerFailures?.clear()

      for (const { controller, failingSeconds, message } of failures) {
        layerFailures?.set(controller, { message, seenAt, since: seenAt - failingSeconds * 1_000 })
      }

      return {}
    },
  }
}

/** The amounts that are not zero, by quota key. */
function amountsOfApp(request: ReportAppRequest): Record<string, number> {
  const { classStorageBytes, cpuMillis, memoryBytes } = request
  const storageBytes = Object.values(classStorageBytes).reduce((sum, bytes) => sum + bytes, 0n)
  const classes = Object.entries(classStorageBytes)
    .filter(([name]) => name !== '')
    .map(([name, bytes]) => [classKey(name), bytes] as const)

  const all = [...Object.entries({ cpuMillis, memoryBytes, storageBytes }), ...classes]
  return Object.fromEntries(
    all.flatMap(([key, amount]) => (amount > 0n ? [[key, Number(amount)]] : [])),
  )
}
