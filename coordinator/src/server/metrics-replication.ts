/**
 * Every coordinator, leader or standby, copies the metrics history that it lacks from its peers.
 * The history thus survives the loss of its writer, and a returning coordinator catches up. The
 * store is not involved.
 */
import { CoordinatorServiceService } from '@keelson/shared/api'
import { int64 } from '@keelson/shared/codec'
import { errorChain, isCode } from '@keelson/shared/errors'
import { type CertificateSource, callUnary, createChannel } from '@keelson/shared/grpc'
import type { Logger } from '@keelson/shared/logging'
import {
  type Clock,
  type ReconcileLoop,
  type Rng,
  startReconcileLoop,
} from '@keelson/shared/runtime'
import type { MetricsFileSource, MetricsHistory } from '../telemetry/metrics-history/index.ts'

/** What copying needs. */
export interface MetricsReplicationDeps {
  readonly clock: Clock
  readonly rng: Rng
  readonly log: Pick<Logger, 'warn'>
  /** What proves to the others that this is a coordinator. */
  certificates(): Promise<CertificateSource>
  readonly readings: MetricsHistory
  /** Addresses of the other coordinators that are there. */
  others(): Promise<readonly string[]>
}

const PERIOD_MS = 60_000

/** Copies periodically. */
export function startMetricsReplication(deps: MetricsReplicationDeps): ReconcileLoop {
  const { clock, log, others, readings, rng } = deps
  /** The last problem by address, so that each is reported once. */
  const problems = new Map<string, string>()
  return startReconcileLoop({
    name: 'reading-copies',
    clock,
    rng,
    periodMs: PERIOD_MS,
    async pass(signal) {
      const addresses = await others()
      if (addresses.length === 0) return

      const certificates = await deps.certificates()
      for (const address of addresses) {
        const channel = createChannel({ servers: [address], certificates })
        try {
          await readings.copy(sourceAt(channel, signal), clock.now())
          problems.delete(address)
        } catch (error) {
          // An unreachable coordinator is not a metrics problem.
          if (isCode(error, 'UNAVAILABLE')) continue

          const problem = errorChain(error)
          if (signal.aborted || problems.get(address) === problem) continue

          problems.set(address, problem)
          log.warn({ address, problem }, 'readings cannot be copied from there')
        } finally {
          channel.close()
        }
      }
    },
  })
}

function sourceAt(
  channel: ReturnType<typeof createChannel>,
  signal: AbortSignal,
): MetricsFileSource {
  const { listReadingFiles, readReadingFile } = CoordinatorServiceService
  return {
    async files() {
      const { files } = await callUnary(channel, listReadingFiles, {}, { signal })
      return files.map(({ name, sizeBytes }) => ({
        name,
        sizeBytes: int64.read(sizeBytes, 'size_bytes'),
      }))
    },
    async piece(name, offset) {
      const request = { name, offset: BigInt(offset) }
      return (await callUnary(channel, readReadingFile, request, { signal })).data
    },
  }
}
