/**
 * Declares who owns a volume snapshot, which snapshot methods tenants may call, and which objects
 * their requests may name.
 */
import { isHidden, type Snapshot } from '@keelson/shared/model'
import type { Tenancy } from '../../common/tenancy.ts'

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
    CreateSnapshotRequest: { volume: 'own' },
    CreateSnapshotGroupRequest: { volumes: 'own' },
    RestoreSnapshotRequest: { snapshot: 'own', volume: 'new' },
    RollbackSnapshotRequest: { snapshot: 'own' },
    ListSnapshotsRequest: { volume: 'see' },
  },
}
