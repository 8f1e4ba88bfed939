/** Assembles the gRPC handlers of ClusterService. */

import type { ClusterServiceService } from '@keelson/shared/api'
import { clusterStatusCodec, violationCodec } from '@keelson/shared/codec'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import type { Clock } from '@keelson/shared/runtime'
import {
  backupCoverage,
  failureTolerance,
  shutdownStatus,
  summarizeCoverage,
} from '../../kinds/index.ts'
import {
  checkInvariants,
  countByPhase,
  type StateView,
  storedSchemaVersions,
} from '../../state/index.ts'
import type { UploadStore } from '../../store/uploads/index.ts'
import { requireReadAccess, requireWriteAccess } from '../authorization.ts'
import { locateControlPlane } from '../control-plane.ts'
import { collectFindings } from '../findings.ts'
import { archiveKeyHandlers } from './archive-key.ts'
import { backupHandlers } from './backup.ts'
import { type CertificateApiOptions, certificateHandlers } from './certificates.ts'
import { changeHandlers } from './changes.ts'
import { forgetCoordinatorHandlers } from './coordinators.ts'
import { differenceHandlers } from './differences.ts'
import { createReportedFindings } from './reported-findings.ts'
import { shutdownHandlers } from './shutdown.ts'
import { type SignInOptions, signInHandlers } from './sign-in.ts'
import { type TokenApiOptions, tokenHandlers } from './tokens.ts'
import { verifyStore } from './verify.ts'

/** What ClusterService needs besides the term. */
export interface ClusterApiOptions extends TokenApiOptions, CertificateApiOptions, SignInOptions {
  readonly clock: Clock
  readonly version: string
  readonly uploads: UploadStore
  readonly caExpiresAt: () => number
  /** "host:port" that clients know this coordinator by. */
  readonly address: () => string
  /** Time from the start of the process to serving. */
  readonly startMs: () => number
}

/** ClusterService. */
export function clusterHandlers(
  options: ClusterApiOptions,
): ServiceHandlers<typeof ClusterServiceService> {
  const { current, clock } = options
  const reported = createReportedFindings(clock)

  return {
    async getClusterStatus({ withFailureTolerance }, context) {
      requireReadAccess(context)
      const term = current(context)
      const { pipeline, store, controllers, isRecalled, servingSince, whole } = term
      const { state } = pipeline
      const info = state.cluster.get('info')
      const stored = await store.status()
      const { engine, sizeBytes } = stored
      const plane = locateControlPlane(state, stored)
      const { members, missing: missingCoordinators, running: coordinators } = plane
      const shutdown = !whole && shutdownStatus(state)
      const tolerance =
        withFailureTolerance && !isRecalled && !whole && failureTolerance(state, plane)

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
          caExpiresAt: options.caExpiresAt(),
          controllers: controllers.status(),
          storeMembers: members,
          leader: isRecalled ? '' : options.address(),
          coordinators,
          missingCoordinators,
          ...(tolerance && { failureTolerance: tolerance }),
          ...(shutdown && { shutdown }),
          ...(term.archive && !whole && { archive: term.archive.status() }),
          recordForm: storedSchemaVersions(info).written,
          ...(info?.lastBackupAt !== undefined && { lastBackupAt: info.lastBackupAt }),
          ...(state.table('dataBackupTarget').size > 0 && {
            backups: summarizeCoverage(backupCoverage(state, clock.now())),
          }),
          findings: collectFindings(term, stored, {
            now: clock.now(),
            caExpiresAt: options.caExpiresAt(),
          }),
        }),
      }
    },

    async verifyCluster(_request, context) {
      requireReadAccess(context)
      const { pipeline, store } = current(context)
      await pipeline.settled()

      const found = checkInvariants(pipeline.state)
      const { violations, recordsChecked, revision } = await verifyStore(store, pipeline)
      const { separateClusters: message } = await store.status()
      const separate = message ? [{ rule: 'one-etcd-cluster', subject: 'store/etcd', message }] : []
      return {
        violations: [...found, ...separate, ...violations, ...reported.all()].map(
          violationCodec.write,
        ),
        recordsChecked: BigInt(recordsChecked),
        resourceVersion: BigInt(revision),
      }
    },

    async reportViolations({ violations }, context) {
      const source = requireWriteAccess(context)
      current()
      reported.take(source, violations)
      return {}
    },

    ...forgetCoordinatorHandlers(current),
    ...differenceHandlers(current),
    ...shutdownHandlers(current),
    ...archiveKeyHandlers(current),
    ...backupHandlers(current, clock, options.uploads),
    ...certificateHandlers(options),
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

  for (const kind of ['nodes', 'pools', 'volumes', 'snapshots'] as const) {
    for (const [phase, count] of countByPhase(state[kind])) {
      result[`${kind}.${phase.toLowerCase()}`] = count
    }
  }

  for (const [phase, count] of countByPhase(state.virtualMachines)) {
    result[`vms.${phase.toLowerCase()}`] = count
  }

  const offlinePools = [...state.pools.values()].filter(
    ({ spec, status }) =>
      status.phase === 'Ready' && state.nodes.get(spec.node)?.status.phase === 'Offline',
  ).length
  if (offlinePools > 0) {
    result['pools.ready']! -= offlinePools
    result['pools.offline'] = offlinePools
  }

  return result
}
