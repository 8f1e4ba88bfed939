/**
 * Detects settings of existing resource types that an older coordinator would mishandle, and that
 * therefore need a newer schema version.
 */
import { takesTraffic } from '@keelson/shared/copies'
import { isSnapshotRepair } from '@keelson/shared/model'
import type { RecordKind, RecordTypes } from './records.ts'

/** By kind, names what a record has that an older coordinator would mishandle, if anything. */
export type NewFeatures = {
  readonly [K in RecordKind]?: (record: RecordTypes[K]) => string | undefined
}

/** Features that need schema version 17. */
export const NEW_IN_SCHEMA_17: NewFeatures = {
  // An older coordinator would give a role that it does not know every permission.
  userToken: ({ role }) => (role === 'fencer' ? 'token of the role fencer' : undefined),
  image({ meta, spec }) {
    if (meta.tenant !== undefined) return 'image of a tenant'
    if (spec.private) return 'private image'
    if (spec.volume !== undefined) return 'image from a volume'
    return spec.maxSizeBytes === undefined ? undefined : 'image with a size limit'
  },
  operation({ kind }) {
    const isNew = kind === 'VirtualMachineClone' || kind === 'VirtualMachineRollback'
    return isNew ? `operation of the kind ${kind}` : undefined
  },
  snapshot: ({ status }) => (status.moment?.pausedNode ? 'VM snapshot' : undefined),
  class: ({ spec }) => spec.vmDiskLimits && 'storage class with disk limits',
  cluster: ({ defaultCpuModel }) => defaultCpuModel && 'default CPU model',
  tenant: ({ spec }) =>
    spec.interfaceLimitBitsPerSecond ? 'tenant with a bandwidth limit' : undefined,
  virtualMachine({ spec }) {
    if (spec.compute.guestOs) return 'VM with Windows settings'

    if (spec.interfaces.some((one) => one.model ?? one.limitBitsPerSecond)) {
      return 'VM with an interface model or bandwidth limit'
    }

    return spec.deletionProtection ? 'VM with deletion protection' : undefined
  },
  volume: ({ spec }) => (spec.deletionProtection ? 'volume with deletion protection' : undefined),
}

/** Features that need schema version 18. */
export const NEW_IN_SCHEMA_18: NewFeatures = {
  pool: ({ spec }) => spec.encryption && 'encrypted pool',
  class: ({ spec }) => (spec.encrypted ? 'storage class that requires encryption' : undefined),
  cluster: ({ transitEncryption }) => transitEncryption && 'setting for encryption in transit',
  authority: ({ next, rotated }) => (next ?? rotated) && 'CA rotation',
  machine: ({ certificateGeneration }) =>
    certificateGeneration ? 'certificate revocation' : undefined,
  userToken: ({ role }) => (role === 'operator' ? 'token of the role operator' : undefined),
}

/** Features that need schema version 19. */
export const NEW_IN_SCHEMA_19: NewFeatures = {
  machine: ({ wipedPoolUids }) => wipedPoolUids && 'readmitted node with a wiped pool',
  node: ({ status }) =>
    status.maintenanceUntil === undefined ? undefined : 'node in maintenance mode',
  operation: ({ kind }) =>
    kind === 'VolumeExport' || kind === 'DiskWipe' ? `operation of the kind ${kind}` : undefined,
  volume: ({ status }) =>
    status.replicas.some((one) => one.staleContentUid)
      ? 'rollback without one of its nodes'
      : undefined,
  cluster: ({ settings }) => settings && `cluster setting ${Object.keys(settings).join(', ')}`,
}

/** Features that need schema version 20. */
export const NEW_IN_SCHEMA_20: NewFeatures = {
  schedule: ({ spec }) => (spec.keepDeletedDays ? 'expiry for deleted sources' : undefined),
  tenant: ({ spec }) => (spec.quota.backupBytes === undefined ? undefined : 'quota for backups'),
  cluster: ({ shutDownAt }) => (shutDownAt === undefined ? undefined : 'cluster shutdown'),
  virtualMachine({ meta, relocation, spec, stopGrace }) {
    if (stopGrace) return 'VM stop with a grace period'
    if (relocation) return 'clone on other nodes than its source'
    if (!takesTraffic(meta.labels)) return 'VM that load balancers ignore'

    const own = spec.disks.filter(
      (one) => one.source.type === 'NewVolume' && one.bus !== 'Firmware',
    )

    return own.length > 8 ? 'VM with more than 8 new volumes' : undefined
  },
  volume: ({ spec }) => (spec.encrypted ? 'volume that requires encryption' : undefined),
  image: ({ spec }) => spec.catalog && 'catalog image',
  node: ({ spec }) => (spec.witness ? 'witness node' : undefined),
}

/** Features that need schema version 21. */
export const NEW_IN_SCHEMA_21: NewFeatures = {
  tenant({ deletion, status }) {
    if (deletion) return 'cascading deletion of a tenant'
    return status.suspension && 'suspended tenant'
  },
  operation: ({ kind }) =>
    kind === 'VirtualMachineImport' || kind === 'VolumeMigration'
      ? `operation of the kind ${kind}`
      : undefined,
  volume: ({ status }) => (status.migration ?? status.storageName) && 'storage migration',
  virtualMachine({ bootChange, diskMoves, status }) {
    if (diskMoves) return 'migration with local disks'
    return (bootChange ?? status.rescue) && 'reinstall or rescue'
  },
}

/** Features that need schema version 22. */
export const NEW_IN_SCHEMA_22: NewFeatures = {
  cluster: ({ failover }) => failover && 'cluster setting vm.failover-after',
  virtualMachine({ bootChange, spec }) {
    const next = bootChange?.goal.type === 'Reinstall' ? bootChange.goal.cloudInit : undefined
    const installs = spec.cloudInit?.installGuestAgent || next?.installGuestAgent
    return installs ? 'VM that installs the guest agent' : undefined
  },
}

/** Features that need schema version 23. */
export const NEW_IN_SCHEMA_23: NewFeatures = {}

/** Features that need schema version 24. */
export const NEW_IN_SCHEMA_24: NewFeatures = {
  notificationTarget: ({ spec }) => spec.format && 'notification target with a format',
  virtualMachine({ pendingStart, spec, status }) {
    // An older coordinator would never release it.
    if (pendingStart) return 'reservation of a restored VM'
    if (status.rollback?.backup) return 'restore of a backup in place'
    if (spec.smbiosUuid) return 'VM with an SMBIOS UUID'
    if (spec.disks.some((disk) => disk.sectorSizeBytes === 4096)) return 'VM with 4096-byte sectors'
    return (spec.displayName ?? spec.description) && 'VM with a display name or description'
  },
  // An older coordinator would delete the volumes if the restore failed.
  dataBackupRestore: ({ overwrites }) => overwrites && 'restore of a backup in place',
}

/** Features that need schema version 25. */
export const NEW_IN_SCHEMA_25: NewFeatures = {
  network({ spec }) {
    if (spec.routedRanges ?? spec.bgp) return 'network with routed ranges or BGP'
    return (spec.ipv6From ?? spec.slaac) ? 'network with a routed prefix or SLAAC' : undefined
  },
  router: ({ spec }) => spec.routes && 'router with static routes',
  loadBalancer: ({ spec }) => (spec.ipv6 ? 'IPv6 load balancer' : undefined),
  tenant: ({ spec }) =>
    spec.quota.routedPrefixes === undefined ? undefined : 'quota for routed prefixes',
}

/** Features that need schema version 26. */
export const NEW_IN_SCHEMA_26: NewFeatures = {
  dataBackupJob: ({ spec }) =>
    spec.task.type === 'Relay' ? 'state backup to a directory' : undefined,
  network: ({ speakerAddresses }) => speakerAddresses && 'address of a BGP speaker',
  volume: ({ status }) => (isSnapshotRepair(status.move) ? 'repair of snapshot copies' : undefined),
}
