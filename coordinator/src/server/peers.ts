/** Starts the tasks between coordinators, once this one knows its own address. */
import type { Server } from '@keelson/shared/grpc'
import type { Keyring } from '../auth/authority/index.ts'
import { clientIdentity } from '../auth/server-identity.ts'
import { type Forwarding, startForwarding } from '../nodes/forwarding/index.ts'
import type { UploadStore } from '../store/uploads/index.ts'
import type { MetricsHistory } from '../telemetry/metrics-history/index.ts'
import type { CoordinatorDeps } from './dependencies.ts'
import { startImageFileCopies } from './image-file-copies.ts'
import { acceptsLastKnown, type TermSelector } from './listener.ts'
import { startMetricsReplication } from './metrics-replication.ts'
import type { StoreOpener } from './store-opener.ts'

/** This coordinator, as the peer tasks need it. */
export interface LocalCoordinator
  extends Pick<StoreOpener, 'leader' | 'recall'>,
    Pick<Server, 'behindMs'> {
  readonly address: string
  readonly keyring: Keyring
  readonly clusterId: string
  readonly readings: MetricsHistory
  readonly termFor: TermSelector
  readonly uploads: UploadStore
  isLeading(): boolean
}

/** The running tasks. There is no forwarding without a shared store. */
export interface PeerTasks {
  readonly forwarding: Forwarding | undefined
  stop(): Promise<void>
}

/** Copies the peers' metrics and image files, and forwards agent sessions to the leader. */
export function startPeerTasks(
  { clock, log, options, rng }: CoordinatorDeps,
  member: LocalCoordinator,
): PeerTasks {
  const { address, behindMs, isLeading, leader, readings, recall, termFor } = member
  const certificates = () => clientIdentity(member.keyring.current(), member.clusterId)

  async function others(): Promise<readonly string[]> {
    const { coordinators = [] } = await termFor(acceptsLastKnown).store.status()
    return coordinators.flatMap((one) => (one.address === address ? [] : [one.address]))
  }

  const copying = { certificates, clock, log, others, rng }
  const copies = startMetricsReplication({ ...copying, readings })
  const imageFiles =
    options.etcd &&
    startImageFileCopies({
      ...copying,
      uploads: member.uploads,
      state: () => termFor(acceptsLastKnown).pipeline.state,
    })

  let nodeCount = 0
  const forwarding =
    options.etcd &&
    startForwarding({
      behindMs,
      certificates,
      clock,
      isLeading,
      log,
      // After a restart the lease of its own last life may still run.
      leader: () => (leader() === address ? undefined : leader()),
      isWanted() {
        // Nothing is recalled while it takes over.
        nodeCount = recall()?.pipeline.state.nodes.size ?? nodeCount
        return nodeCount >= options.spreadFromNodes
      },
    })

  return {
    forwarding,
    stop: async () =>
      void (await Promise.all([copies.stop(), imageFiles?.stop(), forwarding?.stop()])),
  }
}
