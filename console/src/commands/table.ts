/** Which CLI commands send which API requests. A test runs each of them in the real CLI. */
import { RESOURCE_NOUNS } from '@keelson/shared/model'
import { cli, shellQuote, withJsonInput } from './shell.ts'

export type Request = Readonly<Record<string, unknown>>

/** One way to send a method. Fields are named by their paths in the request. */
export interface CommandForm {
  readonly command: string
  readonly args?: readonly string[]
  readonly flags?: Readonly<Record<string, string>>
  /** Fields that the CLI reads from a file: the flag, and the extension of a suggested name. */
  readonly files?: Readonly<Record<string, readonly [flag: string, extension: string]>>
  /** Values that the command always sends. */
  readonly implies?: Request
  /** Fields that the CLI asks for, draws or looks up. */
  readonly supplies?: readonly string[]
}

type Details = Omit<CommandForm, 'args' | 'command'>

/** A command whose only argument is the field `field`. */
const on = (field: string, command: string, details?: Details): CommandForm => ({
  command,
  args: [field],
  ...details,
})

const named = (command: string, details?: Details): CommandForm => on('name', command, details)
const ofVolume = (command: string, details?: Details): CommandForm => on('volume', command, details)

const NODE = { node: 'node' }
const IMAGE_FILE = { 'spec.sha256': ['from', 'img'] } as const
const LOST = { lost: 'lost', 'accept-data-loss': 'acceptDataLoss' }

/** The same forms again with `--force`, which gives the guest no time to shut down. */
const orForced = (...forms: readonly CommandForm[]): CommandForm[] => [
  ...forms,
  ...forms.map((form) => ({
    ...form,
    command: `${form.command} --force`,
    implies: { ...form.implies, graceSeconds: 0 },
  })),
]

const protection = (noun: string): CommandForm[] => [
  named(`${noun} protection enable`, { implies: { enabled: true } }),
  named(`${noun} protection disable`, { implies: { enabled: false } }),
]

const power = (action: string, verb: string): CommandForm =>
  named(`vm ${verb}`, { implies: { action }, supplies: ['seenStarts'] })

const quotaFlags = (quota: string): Record<string, string> => ({
  cpu: `${quota}.cpuMillis`,
  memory: `${quota}.memoryBytes`,
  storage: `${quota}.storageBytes`,
  vms: `${quota}.virtualMachines`,
})

/** Every kind but operations has one. Those with flags are replaced below. */
const DELETIONS = Object.entries(RESOURCE_NOUNS)
  .filter(([resource]) => resource !== 'Operation')
  .map(([resource, noun]) => [`Delete${resource}`, [named(`${noun} delete`)]])

/** By method. The first form that expresses all of a request is taken. */
export const COMMANDS: Readonly<Record<string, readonly CommandForm[]>> = {
  ...Object.fromEntries(DELETIONS),

  CloneVirtualMachine: [
    on('virtualMachine', 'vm clone', {
      flags: { name: 'name', class: 'storageClass', snapshot: 'snapshot', start: 'start' },
    }),
  ],
  CreateVmSnapshot: [{ command: 'vm snapshot create', args: ['virtualMachine', 'name'] }],
  DeleteVirtualMachine: [named('vm delete', { flags: { 'keep-volumes': 'keepVolumes' } })],
  MoveVirtualMachine: [
    named('vm migrate', {
      flags: {
        to: 'toNode',
        'allow-restart': 'allowRestart',
        'with-local-disks': 'withLocalDisks',
        'leave-snapshots': 'leaveSnapshots',
      },
    }),
  ],
  PowerVirtualMachine: [
    power('Start', 'start'),
    ...orForced(power('Stop', 'stop'), power('Restart', 'restart')),
  ],
  ProtectVirtualMachine: protection('vm'),
  ReinstallVirtualMachine: orForced(
    named('vm reinstall', { flags: { image: 'image', 'keep-volume': 'keepVolume' } }),
  ),
  RescueVirtualMachine: orForced(named('vm rescue enable', { flags: { image: 'image' } })),
  ResetVirtualMachinePassword: [
    named('vm password set', { flags: { user: 'user' }, supplies: ['password'] }),
  ],
  RollbackVirtualMachine: [
    { command: 'vm rollback', args: ['name', 'snapshot'], flags: { restart: 'restart' } },
    on('backup', 'backup restore --in-place', {
      flags: { restart: 'restart' },
      supplies: ['name'],
    }),
  ],
  UnrescueVirtualMachine: orForced(named('vm rescue disable')),
  UpdateVirtualMachine: [
    named('vm start', { implies: { runPolicy: 'Always' } }),
    ...orForced(named('vm stop', { implies: { runPolicy: 'Halted' } })),
    named('vm update', {
      flags: {
        cpu: 'specPatch.compute.vcpus',
        memory: 'specPatch.compute.memoryBytes',
        'run-policy': 'specPatch.runPolicy',
      },
    }),
  ],

  AddReplica: [ofVolume('volume replica add', { flags: NODE })],
  AdoptVolume: [on('source', 'volume adopt', { flags: { name: 'name', tenant: 'tenant' } })],
  AttachVolume: [ofVolume('volume attach', { flags: NODE })],
  CloneVolume: [ofVolume('volume clone', { flags: { name: 'name' } })],
  CreateSnapshot: [named('snapshot create', { flags: { volume: 'volume' } })],
  CreateVolume: [
    named('volume create', {
      flags: {
        tenant: 'tenant',
        size: 'spec.sizeBytes',
        image: 'spec.image',
        class: 'spec.storageClass',
        replicas: 'spec.replicas',
      },
    }),
  ],
  DeleteForeignVolume: [on('source', 'volume foreign delete', { flags: NODE })],
  DetachVolume: [ofVolume('volume detach')],
  MigrateVolume: [
    ofVolume('volume migrate', {
      flags: {
        class: 'storageClass',
        node: 'nodes',
        pool: 'pool',
        replicas: 'replicas',
        encrypted: 'encrypted',
        'leave-snapshots': 'leaveSnapshots',
      },
    }),
  ],
  MoveReplica: [
    ofVolume('volume replica migrate --no-wait', { flags: { node: 'fromNode', to: 'toNode' } }),
  ],
  ProtectVolume: protection('volume'),
  RemoveReplica: [ofVolume('volume replica remove', { flags: NODE })],
  ResizeVolume: [named('volume update', { flags: { size: 'sizeBytes' } })],
  ResolveSplitBrain: [ofVolume('volume resolve', { flags: { discard: 'discardNode' } })],
  RestoreSnapshot: [on('snapshot', 'snapshot restore', { flags: { name: 'volume' } })],
  RollbackSnapshot: [on('snapshot', 'snapshot rollback')],
  VerifyVolume: [ofVolume('volume verify')],

  CreateImage: [
    named('image create --private', { files: IMAGE_FILE, implies: { 'spec.private': true } }),
    named('image create --shared', { files: IMAGE_FILE, implies: { 'spec.private': false } }),
    named('image create', { flags: { tenant: 'tenant' }, files: IMAGE_FILE }),
  ],
  UpdateImage: [
    named('image update --private', { implies: { 'specPatch.private': true } }),
    named('image update --shared', { implies: { 'specPatch.private': false } }),
  ],

  DeleteStoragePool: [named('pool delete', { flags: { ...NODE, ...LOST } })],
  RestoreStoragePool: [named('pool resume', { flags: NODE })],
  RevealRecoveryKey: [named('pool recovery-key show', { flags: NODE })],
  SetStoragePoolOvercommit: [
    named('pool update', { flags: { ...NODE, overcommit: 'overcommitPercent' } }),
  ],
  UnlockStoragePool: [
    named('pool unlock', { flags: NODE, files: { recoveryKey: ['key-file', 'key'] } }),
  ],

  AssignBackup: [named('backup update', { flags: { owner: 'tenant' } })],
  CreateBackup: [
    named('backup create', {
      flags: { app: 'app', vm: 'virtualMachine', volume: 'volume', target: 'target', full: 'full' },
    }),
  ],
  RestoreBackup: [
    on('backup', 'backup restore', {
      flags: { name: 'name', disk: 'disk', class: 'storageClass', start: 'start' },
    }),
  ],
  RunSchedule: [named('schedule run', { flags: { 'release-held': 'releaseHeld' } })],
  ScanBackupTarget: [
    named('backup-target scan', { flags: { 'read-data': 'readData' } }),
    named('backup-target take-over', { implies: { takeOver: true } }),
  ],
  SetBackupTargetSecrets: [
    named('backup-target update', {
      files: {
        recoveryKey: ['key-file', 'key'],
        accessKeyId: ['credentials-file', 'env'],
        secretAccessKey: ['credentials-file', 'env'],
      },
    }),
  ],
  VerifyBackup: [named('backup verify')],

  DeleteBridge: [named('bridge delete', { flags: NODE })],
  SetNetworkSecrets: [
    named('network update --bgp-password-file none', { implies: { bgpPassword: '' } }),
    named('network update', { files: { bgpPassword: ['bgp-password-file', 'password'] } }),
  ],

  ConfirmNodeOff: [named('node confirm-off', { flags: { reason: 'reason' } })],
  DeleteNode: [named('node delete', { flags: LOST })],
  DrainNode: [named('node maintenance enable', { implies: { keepReplicas: true } })],
  RestoreNode: [named('node resume')],
  RevokeNodeCertificate: [on('node', 'node revoke')],
  SetNodePower: ['On', 'Off', 'Cycle'].map((action) =>
    named(`node power ${action.toLowerCase()}`, {
      flags: action === 'On' ? {} : { force: 'force' },
      implies: { action },
    }),
  ),
  UpdateNode: [
    named('node cordon', { implies: { schedulable: false } }),
    named('node uncordon', { implies: { schedulable: true } }),
  ],

  CreateKubeconfig: [
    on('tenant', 'tenant kubeconfig create', {
      flags: { 'valid-for': 'validForSeconds', 'api-server': 'apiServer' },
    }),
  ],
  CreateTenant: [
    named('tenant create', { flags: { parent: 'spec.parent', ...quotaFlags('spec.quota') } }),
  ],
  DeleteTenant: [
    named('tenant delete', { flags: { cascade: 'cascade', 'delete-backups': 'deleteBackups' } }),
  ],
  ResumeTenant: [named('tenant resume')],
  SuspendTenant: [named('tenant suspend', { flags: { reason: 'reason', 'stop-vms': 'stopVms' } })],
  UpdateTenant: [named('tenant update', { flags: quotaFlags('specPatch.quota') })],

  AcceptDifferences: [
    { command: 'cluster differences accept', flags: { off: 'offNodes' }, supplies: ['reportId'] },
  ],
  CancelOperation: [named('operation cancel')],
  CreateJoinToken: [{ command: 'cluster join-token create', flags: { ...NODE, uses: 'uses' } }],
  CreateUserToken: [
    {
      command: 'cluster token create',
      flags: { user: 'user', role: 'role', tenant: 'tenant', 'valid-for': 'validForSeconds' },
    },
  ],
  DeleteJoinToken: [on('id', 'cluster join-token delete')],
  DeleteUserToken: [on('id', 'cluster token delete')],
  ForgetCoordinator: [on('address', 'cluster coordinator delete')],
  RetireCa: [{ command: 'cluster ca retire' }],
  RotateCa: [{ command: 'cluster ca rotate', supplies: ['archiveSecret'] }],
  SetNotificationTargetSecrets: [
    named('notification-target update', {
      files: {
        password: ['password-file', 'password'],
        signingKey: ['key-file', 'key'],
        secretPath: ['url-file', 'url'],
        routingKey: ['routing-key-file', 'routing-key'],
        accessToken: ['access-token-file', 'token'],
      },
    }),
  ],
  ShutDownCluster: [{ command: 'cluster shutdown --no-power-off', flags: { force: 'force' } }],
  StartCluster: [{ command: 'cluster start', flags: { without: 'withoutNodes' } }],
  TestNotificationTarget: [named('notification-target test')],
}

const APPS_GROUP = 'apps.cozystack.io'

const assignments = (map: unknown): string[] =>
  Object.entries(map ?? {}).map(([key, value]) => `${key}=${value}`)

function kubectl(verb: string, { kind, name, namespace }: Request): string {
  const resource = `${String(kind).toLowerCase()}.${APPS_GROUP}`
  const words = ['kubectl', verb, resource, String(name), '--namespace', String(namespace)]
  return words.map(shellQuote).join(' ')
}

/** The spec may contain passwords, so it is not an argument. */
function applyApp(request: Request): string {
  const { expectedGeneration, kind, name, namespace } = request
  const spec: unknown = JSON.parse(String(request.spec))
  if (!expectedGeneration) {
    const manifest = { apiVersion: `${APPS_GROUP}/v1alpha1`, kind, metadata: { name, namespace } }
    return withJsonInput('kubectl create -f -', { ...manifest, spec })
  }

  return withJsonInput(`${kubectl('patch', request)} --type json --patch-file /dev/stdin`, [
    { op: 'test', path: '/metadata/generation', value: expectedGeneration },
    { op: 'add', path: '/spec', value: spec },
  ])
}

/** Requests whose fields are joined into arguments, and those that Kubernetes serves. */
export const SPECIAL_COMMANDS: Readonly<Record<string, (request: Request) => string>> = {
  ApplyApp: applyApp,
  DeleteApp: (request) => kubectl('delete', request),
  DrainDisk: ({ disk, node }) => cli('disk drain', [`${node}/${disk}`]),
  WipeDisk: ({ disk, node }) => cli('disk wipe', [`${node}/${disk}`]),
  UpdateLabels: ({ kind, name, removeLabels, setLabels }) =>
    cli(`${kind} label`, [
      String(name),
      ...assignments(setLabels),
      ...(removeLabels as readonly string[]).map((key) => `${key}-`),
    ]),
  UpdateSettings: ({ values }) => cli('cluster settings set', assignments(values)),
}
