import { mkdtemp, open, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ClusterServiceService } from '@keelson/shared/api'
import { clusterStatusCodec, violationCodec } from '@keelson/shared/codec'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import type { Clock } from '@keelson/shared/runtime'
import { findingsOf } from '../../findings/index.ts'
import { checkInvariants, countByPhase, type StateView, storedForms } from '../../state/index.ts'
import { writeBackup } from '../../store/index.ts'
import { admin, reader } from '../access.ts'
import { changeHandlers } from './changes.ts'
import { createReported } from './reported-findings.ts'
import { type SignInOptions, signInHandlers } from './sign-in.ts'
import { type TokenApiOptions, tokenHandlers } from './tokens.ts'
import { verifyStore } from './verify.ts'

/** What ClusterService needs besides the term. */
export interface ClusterApiOptions extends TokenApiOptions, SignInOptions {
  readonly clock: Clock
  readonly version: string
  readonly caExpiresAt: number
  /** "host:port" that clients know this coordinator by. */
  readonly address: () => string
  /** Time from the start of the process to serving. */
  readonly startMs: () => number
}

const BACKUP_PIECE_BYTES = 512 * 1024

/** ClusterService. */
export function clusterHandlers(
  options: ClusterApiOptions,
): ServiceHandlers<typeof ClusterServiceService> {
  const { current, clock } = options
  const reported = createReported(clock)

  return {
    async getClusterStatus(_request, context) {
      reader(context)
      const { pipeline, store, controllers, dispatcher, isRecalled, servingSince } =
        current(context)
      const { state } = pipeline
      const info = state.cluster.get('info')
      const { coordinators = [], engine, members = [], sizeBytes } = await store.status()
      return {
        status: clusterStatusCodec.write({
          clusterId: info?.clusterId ?? '',
          version: options.version,
          storeEngine: engine,
          revision: store.revision,
          storeSizeBytes: sizeBytes,
          servingSince,
          startMs: options.startMs(),
          counts: counts(state),
          caExpiresAt: options.caExpiresAt,
          controllers: controllers.status(),
          storeMembers: members,
          leader: isRecalled ? '' : options.address(),
          coordinators,
          recordForm: storedForms(info).written,
          ...(info?.lastBackupAt !== undefined && { lastBackupAt: info.lastBackupAt }),
          findings: findingsOf(state, {
            now: clock.now(),
            caExpiresAt: options.caExpiresAt,
            members,
            syncFaults: dispatcher.faults(),
            controllers: controllers.status(),
          }),
        }),
      }
    },

    async verifyCluster(_request, context) {
      reader(context)
      const { pipeline, store } = current(context)
      await pipeline.settled()
      const found = checkInvariants(pipeline.state)
      const { violations, recordsChecked, revision } = await verifyStore(store, pipeline)
      return {
        violations: [...found, ...violations, ...reported.all()].map(violationCodec.write),
        recordsChecked: BigInt(recordsChecked),
        resourceVersion: BigInt(revision),
      }
    },

    async reportViolations({ violations }, context) {
      const source = admin(context)
      current()
      reported.take(source, violations)
      return {}
    },

    async *backupCluster(_request, context) {
      const actor = admin(context)
      const { admission, pipeline, store } = current()
      // The file is private (0600, own directory) and goes when the client has it or is gone.
      const directory = await mkdtemp(join(tmpdir(), 'keelson-backup-'))
      try {
        const info = await writeBackup(store, join(directory, 'backup'), clock)
        await using file = await open(info.path)
        for (;;) {
          const { bytesRead, buffer } = await file.read({
            buffer: Buffer.alloc(BACKUP_PIECE_BYTES),
          })
          if (bytesRead === 0) break
          yield {
            data: buffer.subarray(0, bytesRead),
            resourceVersion: BigInt(info.clusterRevision),
          }
        }
        const done = admission.plain('RecordBackup', actor, { revision: info.clusterRevision })
        // The backup is good, also if nobody can write that down.
        await pipeline.submit(done).catch(() => undefined)
      } finally {
        await rm(directory, { recursive: true, force: true })
      }
    },

    ...tokenHandlers(options),
    ...signInHandlers(options),
    ...changeHandlers(current, clock),
  }
}

function counts(state: StateView): Record<string, number> {
  const result: Record<string, number> = {
    nodes: state.nodes.size,
    pools: state.pools.size,
    volumes: state.volumes.size,
    snapshots: state.snapshots.size,
    vms: state.virtualMachines.size,
    networks: state.table('network').size,
    tenants: state.table('tenant').size,
  }
  for (const kind of ['nodes', 'pools', 'volumes', 'snapshots'] as const)
    for (const [phase, count] of countByPhase(state[kind]))
      result[`${kind}.${phase.toLowerCase()}`] = count
  for (const [phase, count] of countByPhase(state.virtualMachines))
    result[`vms.${phase.toLowerCase()}`] = count
  return result
}
