/** Declares which volume methods tenants may call, and which objects their requests may name. */
import type { Tenancy } from '../../common/tenancy.ts'

/** Tenant access to volumes. Attachments and replica placement are for administrators. */
export const tenancy: Tenancy = {
  methods: {
    BatchCreateVolumes: { batchOf: 'CreateVolume' },
    ResizeVolume: 'change',
    CloneVolume: 'change',
    ExportVolume: 'change',
    ProtectVolume: 'change',
    ListForeignVolumes: 'closed',
    AdoptVolume: 'closed',
    DeleteForeignVolume: 'closed',
    MoveReplica: 'closed',
    MigrateVolume: 'closed',
    AttachVolume: 'closed',
    DetachVolume: 'closed',
    AddReplica: 'closed',
    RemoveReplica: 'closed',
    VerifyVolume: 'closed',
    ResolveSplitBrain: 'closed',
  },
  fields: {
    CloneVolumeRequest: { volume: 'own', name: 'new' },
    AdoptVolumeRequest: { name: 'new' },
    ExportVolumeRequest: { name: 'own' },
    ResizeVolumeRequest: { name: 'own' },
    ProtectVolumeRequest: { name: 'own' },
    MoveReplicaRequest: { volume: 'own' },
    MigrateVolumeRequest: { volume: 'own' },
    AttachVolumeRequest: { volume: 'own' },
    DetachVolumeRequest: { volume: 'own' },
    AddReplicaRequest: { volume: 'own' },
    RemoveReplicaRequest: { volume: 'own' },
    VerifyVolumeRequest: { volume: 'own' },
    ResolveSplitBrainRequest: { volume: 'own' },
    UpdateResyncRequest: { volume: 'own' },
    ExplainVolumeRequest: { name: 'see' },
    VolumeSpec: { image: 'use', sourceSnapshot: 'own' },
  },
}
