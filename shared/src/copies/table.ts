/**
 * The table of what a copy does with each field of a VM and a volume. A copy keeps what protects
 * its source, and loses what identifies the source or ties it to a node.
 */

/**
 * The columns. `clone` includes restoring a snapshot. `restore` is a backup restored under another
 * name, and `replace` one restored under the name of its source.
 */
export const COPY_MODES = ['clone', 'restore', 'replace', 'import'] as const

/** A way to make a copy. */
export type CopyMode = (typeof COPY_MODES)[number]

/**
 * - `keep`: the source's value, unless the request overrides it or it names something that is gone.
 * - `renew`: a value from the request, or one that is assigned to the copy.
 * - `drop`: the field's default.
 */
export type CopyRule = 'keep' | 'renew' | 'drop'

/** The rules of one field. */
export type CopyRow = readonly [
  clone: CopyRule,
  restore: CopyRule,
  replace: CopyRule,
  imported: CopyRule,
]

const KEEP: CopyRow = ['keep', 'keep', 'keep', 'keep']
const RENEW: CopyRow = ['renew', 'renew', 'renew', 'renew']
const DROP: CopyRow = ['drop', 'drop', 'drop', 'drop']

/** Rows by message and field. A message that is kept and has no rows of its own is kept whole. */
export const COPY_RULES = {
  VirtualMachine: {
    meta: KEEP,
    spec: KEEP,
    status: KEEP,
    // These are stored, but not part of the API.
    hardwareVersion: ['keep', 'keep', 'keep', 'renew'],
    deviceAddresses: RENEW,
    binding: RENEW,
    diskMoves: DROP,
    guestCpu: RENEW,
    recovery: DROP,
    relocation: RENEW,
    pendingStart: DROP,
    diskImport: DROP,
    rollbacks: DROP,
    defaulted: RENEW,
    stopGrace: DROP,
    startTurn: DROP,
    foundGuest: DROP,
    bootChange: DROP,
    closed: ['keep', 'keep', 'keep', 'drop'],
  },
  Volume: { meta: KEEP, spec: KEEP, status: RENEW },
  ObjectMeta: {
    name: ['renew', 'renew', 'keep', 'renew'],
    // Only a VM gets its UID back, because the guest sees it.
    uid: ['renew', 'renew', 'keep', 'renew'],
    tenant: ['keep', 'keep', 'keep', 'renew'],
    // A VM always keeps the labels that its security groups depend on.
    labels: ['renew', 'keep', 'keep', 'renew'],
    generation: RENEW,
    resourceVersion: RENEW,
    createdAt: RENEW,
    deletionRequestedAt: DROP,
    kubernetes: RENEW,
    qualifiedName: RENEW,
  },
  VirtualMachineSpec: {
    runPolicy: RENEW,
    compute: KEEP,
    rules: ['keep', 'keep', 'keep', 'renew'],
    disks: KEEP,
    interfaces: ['keep', 'keep', 'keep', 'renew'],
    volumeLocality: ['keep', 'keep', 'keep', 'drop'],
    evictionPolicy: ['keep', 'keep', 'keep', 'drop'],
    priority: ['keep', 'keep', 'keep', 'drop'],
    startOrder: ['keep', 'keep', 'keep', 'drop'],
    cloudInit: ['keep', 'keep', 'keep', 'renew'],
    smbiosUuid: ['drop', 'drop', 'keep', 'keep'],
    // A copy that fails has to be deleted again.
    deletionProtection: DROP,
    // A copy with the display name of its source would be mistaken for it.
    displayName: ['drop', 'drop', 'keep', 'renew'],
    description: ['keep', 'keep', 'keep', 'renew'],
  },
  ComputeDemand: {
    vcpus: KEEP,
    memoryBytes: KEEP,
    firmware: KEEP,
    tpm: KEEP,
    guestOs: KEEP,
    cpuPolicy: ['keep', 'keep', 'keep', 'drop'],
    isolateEmulatorThread: ['keep', 'keep', 'keep', 'drop'],
    hugepageSizeBytes: ['keep', 'keep', 'keep', 'drop'],
    numaPolicy: ['keep', 'keep', 'keep', 'drop'],
    devices: ['keep', 'keep', 'keep', 'drop'],
    cpuModel: ['keep', 'keep', 'keep', 'drop'],
    cpuFeatures: ['keep', 'keep', 'keep', 'drop'],
    architecture: ['keep', 'keep', 'keep', 'drop'],
    confidentialMode: ['keep', 'keep', 'keep', 'drop'],
    headless: ['keep', 'keep', 'keep', 'drop'],
  },
  CloudInit: {
    sshKeys: ['keep', 'keep', 'keep', 'renew'],
    installGuestAgent: ['keep', 'keep', 'keep', 'renew'],
    loginUser: ['keep', 'keep', 'keep', 'renew'],
    userData: ['keep', 'keep', 'keep', 'renew'],
  },
  PlacementRules: {
    nodes: ['renew', 'drop', 'keep', 'renew'],
    pinned: ['drop', 'drop', 'keep', 'drop'],
    nodeSelector: ['keep', 'keep', 'keep', 'drop'],
    excludedNodes: ['keep', 'keep', 'keep', 'drop'],
    tolerations: ['keep', 'keep', 'keep', 'drop'],
    affinities: ['keep', 'keep', 'keep', 'drop'],
    groups: ['keep', 'keep', 'keep', 'drop'],
  },
  VirtualMachineDisk: {
    name: ['keep', 'keep', 'keep', 'renew'],
    source: RENEW,
    bus: ['keep', 'keep', 'keep', 'renew'],
    readOnly: KEEP,
    sectorSizeBytes: KEEP,
  },
  VirtualMachineInterface: {
    name: ['keep', 'keep', 'keep', 'renew'],
    network: ['keep', 'keep', 'keep', 'renew'],
    macAddress: ['renew', 'renew', 'keep', 'renew'],
    ipAddresses: ['renew', 'renew', 'keep', 'renew'],
    model: ['keep', 'keep', 'keep', 'renew'],
    reservedBitsPerSecond: ['keep', 'keep', 'keep', 'renew'],
    limitBitsPerSecond: ['keep', 'keep', 'keep', 'renew'],
  },
  VirtualMachineStatus: {
    // The nodes of another cluster may have an older QEMU.
    machineType: ['keep', 'renew', 'renew', 'renew'],
    phase: RENEW,
    conditions: RENEW,
    node: RENEW,
    targetNode: RENEW,
    standbyNode: RENEW,
    lastNode: RENEW,
    reserved: RENEW,
    targetReserved: RENEW,
    disks: RENEW,
    interfaces: RENEW,
    engine: RENEW,
    failover: RENEW,
    sourceUid: RENEW,
    startedAt: DROP,
    starts: DROP,
    poweredOn: DROP,
    rollback: DROP,
    rescue: DROP,
    reinstalls: DROP,
    closedReason: RENEW,
  },
  VirtualMachineStartOrder: {
    order: KEEP,
    waitForGuestAgent: KEEP,
    delaySeconds: KEEP,
    timeoutSeconds: KEEP,
  },
  VolumeSpec: {
    sizeBytes: KEEP,
    storageClass: ['keep', 'keep', 'keep', 'renew'],
    pool: ['keep', 'keep', 'keep', 'renew'],
    replicas: ['keep', 'keep', 'keep', 'renew'],
    encrypted: ['keep', 'keep', 'keep', 'drop'],
    replicaRules: ['keep', 'keep', 'keep', 'drop'],
    // A restore has no flag to override these, and they must not prevent a recovery.
    rules: ['keep', 'drop', 'drop', 'drop'],
    tieBreakerMode: ['keep', 'drop', 'drop', 'drop'],
    nodes: DROP,
    sourceSnapshot: ['renew', 'drop', 'drop', 'drop'],
    image: ['drop', 'drop', 'drop', 'renew'],
    deletionProtection: DROP,
  },
} as const satisfies Record<string, Record<string, CopyRow>>
