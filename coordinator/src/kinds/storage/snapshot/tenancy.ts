/**
 * Declares who owns a volume snapshot, which snapshot methods tenants may call, and which objects
 * their requests may name.
 */
import { isHidden, type Snapshot } from '@keelson/shared/model'
import { ref, type Tenancy } from '../../common/tenancy.ts'

/** Tenant access to snapshots. */
export const tenancy: Tenancy = {
  // Snapshots of 0.1.0 do not record their tenant.
  ownerOf: ({ spec }: Snapshot, read) => read('volume', spec.volume)?.meta.tenant,
  isInternal: isHidden,
  methods: {
    // A snapshot belongs to the owner of its volume.
    CreateSnapshot: 'change',
    CreateSnapshotGroup: 'change',
    RestoreSnapshot: 'change',
    RollbackSnapshot: 'change',
  },
  fields: {
    CreateSnapshotRequest: { volume: ref('own', 'volume') },
    CreateSnapshotGroupRequest: { name: 'plain', volumes: ref('own', 'volume') },
    RestoreSnapshotRequest: { snapshot: ref('own', 'snapshot'), volume: ref('new', 'volume') },
    RollbackSnapshotRequest: { snapshot: ref('own', 'snapshot'), requestId: 'plain' },
    ListSnapshotsRequest: { volume: ref('see', 'volume') },
    SnapshotSpec: { volume: ref('see', 'volume') },
    SnapshotMoment: { snapshots: ref('see', 'snapshot') },
  },
}
