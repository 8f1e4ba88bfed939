/** Declares which volume methods tenants may call, and which objects their requests may name. */
import { ref, type Tenancy } from '../../common/tenancy.ts'

/** Tenant access to volumes. Attachments and replica placement are for administrators. */
export const tenancy: Tenancy = {
  methods: {
    BatchCreateVolumes: { batchOf: 'CreateVolume' },
    ResizeVolume: 'change',
    CloneVolume: 'change',
    ExportVolume: 'change',
    ProtectVolume: 'change',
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
    CloneVolumeRequest: { volume: ref('own', 'volume'), name: ref('new', 'volume') },
    ExportVolumeRequest: { name: ref('own', 'volume') },
    ResizeVolumeRequest: { name: ref('own', 'volume') },
    ProtectVolumeRequest: { name: ref('own', 'volume') },
    MoveReplicaRequest: { volume: ref('own', 'volume') },
    MigrateVolumeRequest: { volume: ref('own', 'volume') },
    AttachVolumeRequest: { volume: ref('own', 'volume') },
    DetachVolumeRequest: { volume: ref('own', 'volume') },
    AddReplicaRequest: { volume: ref('own', 'volume') },
    RemoveReplicaRequest: { volume: ref('own', 'volume') },
    VerifyVolumeRequest: { volume: ref('own', 'volume') },
    ResolveSplitBrainRequest: { volume: ref('own', 'volume') },
    UpdateResyncRequest: { volume: ref('own', 'volume') },
    ExplainVolumeRequest: { name: ref('see', 'volume') },
    // Allowed classes are enforced with the quotas, for every caller.
    VolumeSpec: {
      storageClass: 'plain',
      image: ref('use', 'image'),
      sourceSnapshot: ref('own', 'snapshot'),
    },
    VolumeRollback: { snapshot: ref('see', 'snapshot') },
    Resync: { volume: ref('see', 'volume') },
  },
}
