/** Starts the tasks between coordinators, once this one knows its own address. */
import type { Server } from '@keelson/shared/grpc'
import type { Keyring } from './authority/index.ts'
import { type Forwarding, startForwarding } from './forwarding/index.ts'
import { startImageFileCopies } from './image-file-copies.ts'
import { type TermFor, takesRecalled } from './listener.ts'
import type { Opener } from './opener.ts'
import type { CoordinatorParts } from './parts.ts'
import { startReadingCopies } from './reading-copies.ts'
import type { ReadingHistory } from './readings/index.ts'
import { clientIdentity } from './server-identity.ts'
import type { UploadStore } from './uploads/index.ts'

/** This coordinator, as the peer tasks need it. */
export interface Member extends Pick<Opener, 'leader' | 'recall'>, Pick<Server, 'behindMs'> {
  readonly address: string
  readonly keyring: Keyring
  readonly clusterId: string
  readonly readings: ReadingHistory
  readonly termFor: TermFor
  readonly uploads: UploadStore
  isLeading(): boolean
}

/** The running tasks. There is no forwarding without a shared store. */
export interface Among {
  readonly forwarding: Forwarding | undefined
  stop(): Promise<void>
}

/** Copies the peers' metrics and image files, and forwards agent sessions to the leader. */
export function startAmongOthers(
  { clock, log, options, rng }: CoordinatorParts,
  member: Member,
): Among {
  const { address, behindMs, isLeading, leader, readings, recall, termFor } = member
  const certificates = () => clientIdentity(member.keyring.current(), member.clusterId)
  async function others(): Promise<readonly string[]> {
    const { coordinators = [] } = await termFor(takesRecalled).store.status()
    return coordinators.flatMap((one) => (one.address === address ? [] : [one.address]))
  }
  const copying = { certificates, clock, log, others, rng }
  const copies = startReadingCopies({ ...copying, readings })
  const imageFiles =
    options.etcd &&
    startImageFileCopies({
      ...copying,
      uploads: member.uploads,
      state: () => termFor(takesRecalled).pipeline.state,
    })
  let hostCount = 0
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
        hostCount = recall()?.pipeline.state.nodes.size ?? hostCount
        return hostCount >= options.spreadFromHosts
      },
    })
  return {
    forwarding,
    stop: async () =>
      void (await Promise.all([copies.stop(), imageFiles?.stop(), forwarding?.stop()])),
  }
}
