/** Says for each changing API method whether it copies data, and how to repeat it if it does. */
import type { BackupCluster } from './backup-cluster.ts'
import { vm } from './examples.ts'

/** A request that captures or copies data under a name of the caller's choice. */
export interface CopyCase {
  readonly method: string
  /** The request's fields that say where the data comes from, as "Message.field". */
  readonly sources: readonly string[]
  readonly request: object
  /** Completes what the client or the leader does after the first response. */
  readonly finish?: (cluster: BackupCluster, response: object) => Promise<unknown>
  /** Gives the source's name to another object. Without it, the source is only written to. */
  readonly replace?: (cluster: BackupCluster) => Promise<unknown>
  /** The source is immutable, so the request is a retry until the source is replaced. */
  readonly isRepeatable?: true
}

const MIB = 2 ** 20
const SIZE = { sizeBytes: MIB, replicas: 2 }
const HALTED = { runPolicy: 'RUN_POLICY_HALTED' }
const FILE = { url: 'https://images.invalid/os', sha256: 'a'.repeat(64) }
const VOLUME_FROM_IMAGE = { name: 'new', spec: { ...SIZE, image: 'os' } }
const VM_FROM_IMAGE = vmWith('new', { ...SIZE, image: 'os' })

function vmWith(name: string, spec: object): object {
  return vm(name, { ...HALTED, disks: [{ name: 'root', newVolume: { spec } }] })
}

const SOURCES = {
  Snapshot: { name: 'old', volume: 'data' },
  VmSnapshot: { name: 'old', virtualMachine: 'web' },
  Backup: { name: 'old', volume: 'data' },
  Image: { name: 'os', spec: FILE },
} as const

/** Creates everything that the cases copy from. */
export async function createSources({ run }: BackupCluster): Promise<void> {
  await run('CreateVolume', { name: 'data', spec: SIZE })
  await run('CreateVolume', { name: 'log', spec: SIZE })
  await run('CreateVirtualMachine', vmWith('web', SIZE))
  await run('CreateBackup', { name: 'old-web', virtualMachine: 'web' })

  for (const [kind, request] of Object.entries(SOURCES)) await run(`Create${kind}`, request)
}

function replacing(kind: keyof typeof SOURCES): NonNullable<CopyCase['replace']> {
  return async ({ run }) => {
    await run(`Delete${kind}`, { name: SOURCES[kind].name })
    await run(`Create${kind}`, SOURCES[kind])
  }
}

async function replaceLog({ run }: BackupCluster): Promise<void> {
  await run('DeleteVolume', { name: 'log' })
  await run('CreateVolume', { name: 'log', spec: SIZE })
}

function finishDownload(cluster: BackupCluster): Promise<unknown> {
  const { admission, pipeline } = cluster.term()
  const { name, uid } = cluster.state.table('image').get('new')!.meta
  const report = { phase: 'Downloaded', sha256: FILE.sha256, fileBytes: MIB } as const
  const fields = { name, uid, report }
  return pipeline.submit(admission.plain('ReportImageDownload', 'controller/test', fields))
}

function finishImport({ run }: BackupCluster, response: object): Promise<unknown> {
  const { session } = response as { readonly session: string }
  const disks = [{ disk: 'root', copiedBytes: MIB }]
  return run('RecordImportProgress', { name: 'new', session, disks, complete: true })
}

const FROM_IMAGE = {
  sources: ['VolumeSpec.image'],
  replace: replacing('Image'),
  isRepeatable: true,
} as const

/** Each creates an object named "new", or whose name begins with that. */
export const COPY_CASES: readonly CopyCase[] = [
  {
    method: 'CreateSnapshot',
    sources: ['CreateSnapshotRequest.volume'],
    request: { name: 'new', volume: 'data' },
  },
  {
    method: 'CreateSnapshotGroup',
    sources: ['CreateSnapshotGroupRequest.volumes'],
    request: { name: 'new', volumes: ['data', 'log'] },
  },
  {
    method: 'CreateVmSnapshot',
    sources: ['CreateVmSnapshotRequest.virtual_machine'],
    request: { name: 'new', virtualMachine: 'web' },
  },
  {
    method: 'CreateBackup',
    sources: ['CreateBackupRequest.volume'],
    request: { name: 'new', volume: 'log' },
    replace: replaceLog,
  },
  {
    method: 'CreateBackup',
    sources: ['CreateBackupRequest.virtual_machine'],
    request: { name: 'new', virtualMachine: 'web' },
  },
  {
    method: 'CloneVolume',
    sources: ['CloneVolumeRequest.volume'],
    request: { name: 'new', volume: 'log' },
    replace: replaceLog,
  },
  {
    method: 'CloneVirtualMachine',
    sources: ['CloneVirtualMachineRequest.virtual_machine'],
    request: { name: 'new', virtualMachine: 'web' },
  },
  {
    method: 'CloneVirtualMachine',
    sources: ['CloneVirtualMachineRequest.snapshot'],
    request: { name: 'new', snapshot: 'old' },
    replace: replacing('VmSnapshot'),
  },
  {
    method: 'RestoreSnapshot',
    sources: ['RestoreSnapshotRequest.snapshot'],
    request: { volume: 'new', snapshot: 'old' },
    replace: replacing('Snapshot'),
  },
  {
    method: 'RestoreBackup',
    sources: ['RestoreBackupRequest.backup'],
    request: { name: 'new', backup: 'old' },
    replace: replacing('Backup'),
  },
  {
    method: 'RestoreBackup',
    sources: ['RestoreBackupRequest.backup'],
    request: { name: 'new', backup: 'old-web' },
  },
  {
    method: 'RestoreBackup',
    sources: ['RestoreBackupRequest.disk'],
    request: { name: 'new', backup: 'old-web', disk: 'root' },
  },
  {
    method: 'CreateImage',
    sources: ['ImageSpec.volume'],
    request: { name: 'new', spec: { volume: 'data' } },
  },
  {
    method: 'CreateImage',
    sources: ['ImageSpec.url', 'ImageSpec.sha256'],
    request: { name: 'new', spec: FILE },
  },
  {
    method: 'CreateImage',
    sources: ['ImageSpec.sha512'],
    request: { name: 'new', spec: { url: FILE.url, sha512: 'a'.repeat(128) } },
  },
  {
    method: 'CreateImage',
    sources: ['ImageSpec.catalog'],
    request: { name: 'new', spec: { catalog: 'debian-13' } },
    finish: finishDownload,
  },
  {
    method: 'ImportVirtualMachine',
    sources: [],
    request: vmWith('new', SIZE),
    finish: finishImport,
  },
  { ...FROM_IMAGE, method: 'CreateVolume', request: VOLUME_FROM_IMAGE },
  { ...FROM_IMAGE, method: 'BatchCreateVolumes', request: { requests: [VOLUME_FROM_IMAGE] } },
  { ...FROM_IMAGE, method: 'CreateVirtualMachine', request: VM_FROM_IMAGE },
  { ...FROM_IMAGE, method: 'BatchCreateVirtualMachines', request: { requests: [VM_FROM_IMAGE] } },
]

/** The other changing methods, by the reason why a name cannot pass old data off as new. */
export const OTHER_METHODS: Readonly<Record<string, string>> = {
  'creates configuration, which its spec describes completely': `
    ApplyApp CreateBackupTarget CreateBridge CreateFloatingIp CreateHardwareProfile
    CreateLoadBalancer CreateNetwork CreateNotificationTarget CreateRouter CreateSchedule
    CreateSecurityGroup CreateSshKey CreateStorageClass CreateStoragePool CreateTenant`,
  'issues or shows credentials': `
    BeginBrowserSignIn BeginDeviceSignIn CreateJoinToken CreateKubeconfig CreateSignInCode
    CreateUserToken FinishBrowserSignIn FinishDeviceSignIn GetAppSecret GetCaStatus ListJoinTokens
    ListUserTokens RetireCa RevealArchiveKey RevealRecoveryKey RevokeNodeCertificate RotateCa
    SignIn SignOut`,
  'sends current data to the caller, and stores nothing under a name': `
    BackupCluster CaptureScreen ExportVolume OpenConsole OpenDisplay OpenSsh TracePackets`,
  'stores data by its checksum or offset':
    'HashImportRange RecordImportProgress UploadImageFile WriteImportChunk',
  'asks real agents for its source; see test/e2e/adopt.test.ts': 'AdoptVolume',
  'chooses new names itself': 'RunSchedule',
  'writes to an existing object each time; see retries.test.ts and boot-disk.test.ts': `
    ReinstallVirtualMachine RescueVirtualMachine RollbackSnapshot RollbackVirtualMachine`,
  'acts on existing objects, and captures no data': `
    AcceptDifferences
    AddReplica AdoptDisk ApplyRebalance AttachVolume CancelOperation
    ConfirmNodeOff DetachVolume DrainDisk DrainNode ForgetCoordinator GrantQuota LocateDisk
    MigrateVolume MoveReplica MoveVirtualMachine PauseRebalance PowerVirtualMachine
    ProtectVirtualMachine ProtectVolume RemoveReplica ResetVirtualMachinePassword ResizeVolume
    ResolveSplitBrain RestoreDisk RestoreNode RestoreStoragePool ResumeRebalance ResumeTenant
    ScanBackupTarget ShutDownCluster StartCluster SuspendTenant TestNotificationTarget
    UnlockStoragePool UnrescueVirtualMachine VerifyBackup VerifyVolume WipeDisk WriteConsole
    AssignBackup BrowseBackup DownloadBackupFile`,
}

/** Text fields that name no source, as "Message.field", "Message.*" or "Method:Message.field". */
export const OTHER_FIELDS: Readonly<Record<string, string>> = {
  'names the new object': `
    CloneVirtualMachineRequest.name CloneVolumeRequest.name ImportVirtualMachineRequest.name
    NewVolume.name RestoreSnapshotRequest.volume VirtualMachineDisk.name`,
  'is configuration': `
    AffinityRule.* CloneVirtualMachineRequest.nodes CloudInit.* ComputeDemand.*
    CreateVolumeRequest.preferred_node DeviceDemand.*
    FloatingAddress.* FloatingIpSpec.* GroupRule.* KubernetesObject.* PlacementRules.*
    RestoreBackupRequest.for_virtual_machine
    ReplicaRule.* RestoreBackupRequest.pool StaticRoute.* Toleration.* VirtualMachineInterface.*
    VirtualMachineSpec.description VirtualMachineSpec.display_name VirtualMachineSpec.smbios_uuid
    VolumeSpec.nodes VolumeSpec.pool`,
  'needs the layer, so app-backups.test.ts repeats it': 'CreateBackupRequest.app',
  'is attached, and not copied': 'VirtualMachineDisk.volume',
  'is refused in a request': 'ImportVirtualMachine:VolumeSpec.image VolumeSpec.source_snapshot',
}
