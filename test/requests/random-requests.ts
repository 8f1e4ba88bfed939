/** Random requests of all kinds: most are plausible, some odd, and some as large as allowed. */

import { VirtualMachineServiceService } from '@keelson/shared/api'
import { virtualMachineSpecCodec } from '@keelson/shared/codec'
import { messagesOf } from '@keelson/shared/contract'
import type { ObjectMeta } from '@keelson/shared/model'
import { KINDS } from '../../coordinator/src/kinds/index.ts'
import type { RecordKind } from '../../coordinator/src/state/index.ts'
import type { Draw } from './draw.ts'
import {
  balancerSpec,
  bridgeSpec,
  floatingIpSpec,
  groupSpec,
  networkSpec,
  routerSpec,
} from './random-networks.ts'

/** A method and its request in proto3 JSON. */
export type Request = readonly [method: string, fields: object]

/** How to draw the requests of one resource. */
interface Resource {
  readonly kind: RecordKind
  /** Relative frequency. */
  readonly weight: number
  /** Requests other than deletion. */
  requests(draw: Draw): readonly (() => Request)[]
}

const MIB = 2 ** 20
const SSH_KEY = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEB'

function volumeSpec({ existing, maybe, pick }: Draw): object {
  return {
    sizeBytes: pick([1, 4, 64]) * MIB,
    replicas: pick([0, 1, 2, 3]),
    ...maybe(0.2, () => ({ storageClass: existing('class') })),
    ...maybe(0.1, () => ({ image: existing('image') })),
  }
}

function vmSpec(draw: Draw): object {
  const { address, chance, existing, list, maybe, pick } = draw
  return {
    runPolicy: `RUN_POLICY_${pick(['ALWAYS', 'ALWAYS', 'ALWAYS', 'HALTED', 'MANUAL', 'ONCE'])}`,
    compute: { vcpus: pick([1, 2]), memoryBytes: pick([128, 256]) * MIB, tpm: chance(0.05) },
    disks: list(1, 8, (index) => ({
      name: `disk${index}`,
      readOnly: chance(0.1),
      ...(chance(0.3) ? { volume: existing('volume') } : { newVolume: { spec: volumeSpec(draw) } }),
    })),
    interfaces: list(2, 32, (index) => {
      const network = chance(0.03) ? 'br-ex' : existing('network')
      const macs = ['52:54:00:00:00:01', '06:00:00:02:00:01', '00:00:00:00:00:00']
      return {
        name: `eth${index}`,
        network,
        ...(index % 2 === 1 && {
          model: 'INTERFACE_MODEL_E1000E',
          limitBitsPerSecond: index * 1e6,
        }),
        ...maybe(0.15, () => ({ ipAddresses: [address(network)] })),
        ...maybe(0.05, () => ({ macAddress: pick(macs) })),
      }
    }),
    ...maybe(0.2, () => ({
      cloudInit: {
        userData: `#!/bin/sh\n# ${'é'.repeat(chance(0.1) ? 16_378 : 10)}`,
        sshKeys: list(1, 64, (index) => `${SSH_KEY} ${index}${'c'.repeat(930)}`),
      },
    })),
  }
}

/** Replaces one field of the stored spec. */
function vmUpdate(draw: Draw): Request {
  const name = draw.existing('virtualMachine')
  const vm = draw.state.virtualMachines.get(name)
  const { request } = messagesOf(VirtualMachineServiceService.updateVirtualMachine)
  const message = {
    ...(request.fromJSON({}) as object),
    spec: vm && virtualMachineSpecCodec.write(vm.spec),
  }

  const { spec } = request.toJSON(message as never) as { spec?: object }
  const [field, value] = draw.pick(Object.entries(vmSpec(draw)))
  const expectedResourceVersion = vm?.meta.resourceVersion
  return [
    'UpdateVirtualMachine',
    { name, expectedResourceVersion, spec: { ...spec, [field]: value } },
  ]
}

function scheduleSpec({ existing, list, pick }: Draw): object {
  const action = pick([
    { action: 'SCHEDULE_ACTION_BACKUP', target: 'nas', keepLast: 1 },
    { action: 'SCHEDULE_ACTION_SNAPSHOT', keepLast: 1 },
    { action: 'SCHEDULE_ACTION_RESTORE_TEST' },
  ])

  const sourceTenants = list(1, 64, () => existing('tenant'))
  return { ...action, cron: '* * * * *', selector: pick(['', 'app=a']), sourceTenants }
}

function versionOf({ state }: Draw, kind: RecordKind, name: string): number | undefined {
  return (state.table(kind).get(name) as { readonly meta: ObjectMeta } | undefined)?.meta
    .resourceVersion
}

/** A resource that is created and updated with a whole spec. */
function withSpec(
  message: string,
  kind: RecordKind,
  weight: number,
  specOf: (draw: Draw, name: string) => object,
): Resource {
  const request = (verb: string, draw: Draw, fields: { readonly name: string }): Request => [
    `${verb}${message}`,
    {
      ...fields,
      expectedResourceVersion: versionOf(draw, kind, fields.name),
      spec: specOf(draw, fields.name),
    },
  ]

  return {
    kind,
    weight,
    requests: (draw) => [
      () => request('Create', draw, draw.fresh(kind)),
      () => request('Update', draw, { name: draw.existing(kind) }),
    ],
  }
}

/** By the name of the resource's message. */
export const RESOURCES: Readonly<Record<string, Resource>> = {
  Network: withSpec('Network', 'network', 8, networkSpec),
  Router: withSpec('Router', 'router', 8, routerSpec),
  FloatingIp: withSpec('FloatingIp', 'floatingIp', 4, floatingIpSpec),
  LoadBalancer: withSpec('LoadBalancer', 'loadBalancer', 4, balancerSpec),
  SecurityGroup: withSpec('SecurityGroup', 'securityGroup', 3, groupSpec),
  SshKey: withSpec('SshKey', 'sshKey', 1, ({ pick }) => ({
    publicKey: `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${pick(['A', 'B']).repeat(43)}`,
  })),
  Bridge: withSpec('Bridge', 'ovsBridge', 2, bridgeSpec),
  StorageClass: withSpec('StorageClass', 'class', 1, ({ pick }) => ({ replicas: pick([1, 2, 3]) })),
  HardwareProfile: withSpec('HardwareProfile', 'hardwareProfile', 1, ({ pick }) => ({
    description: 'd'.repeat(pick([1, 1_000])),
  })),
  Tenant: withSpec('Tenant', 'tenant', 2, ({ existing, maybe, pick }) => ({
    quota: {},
    ...maybe(0.3, () => ({
      quota: { virtualMachines: pick([2, 50]), outsideAddresses: pick([0, 9]) },
    })),
    ...maybe(0.1, () => ({ allowedStorageClasses: [existing('class')] })),
  })),
  VirtualMachine: {
    kind: 'virtualMachine',
    weight: 12,
    requests(draw) {
      const name = draw.existing('virtualMachine')
      const create = (): Request => [
        'CreateVirtualMachine',
        { ...draw.fresh('virtualMachine'), spec: vmSpec(draw) },
      ]

      return [
        create,
        create,
        () => vmUpdate(draw),
        () => vmUpdate(draw),
        () => ['MoveVirtualMachine', { name, allowRestart: draw.chance(0.5) }],
        () => ['PowerVirtualMachine', { name, action: draw.pick([1, 2, 3]) }],
      ]
    },
  },
  VmSnapshot: {
    kind: 'vmSnapshot',
    weight: 3,
    requests({ chance, existing, fresh, state }) {
      const [virtualMachine, snapshot] = [existing('virtualMachine'), existing('vmSnapshot')]
      const name = state.table('vmSnapshot').get(snapshot)?.spec.virtualMachine ?? virtualMachine
      const source = chance(0.5) ? { virtualMachine } : { snapshot }
      return [
        () => ['CreateVmSnapshot', { ...fresh('vmSnapshot'), virtualMachine }],
        () => ['RollbackVirtualMachine', { name, snapshot, restart: chance(0.8) }],
        () => [
          chance(0.5) ? 'ReinstallVirtualMachine' : 'RescueVirtualMachine',
          { name: virtualMachine, image: existing('image') },
        ],
        () => [
          'CloneVirtualMachine',
          { ...fresh('virtualMachine'), ...source, start: chance(0.5) },
        ],
      ]
    },
  },
  Volume: {
    kind: 'volume',
    weight: 4,
    requests: (draw) => [
      () => ['CreateVolume', { ...draw.fresh('volume'), spec: volumeSpec(draw) }],
      () => ['CloneVolume', { ...draw.fresh('volume'), volume: draw.existing('volume') }],
      () => [
        'ResizeVolume',
        { name: draw.existing('volume'), sizeBytes: draw.pick([8, 128]) * MIB },
      ],
    ],
  },
  Snapshot: {
    kind: 'snapshot',
    weight: 3,
    requests: ({ existing, fresh }) => [
      () => ['CreateSnapshot', { ...fresh('snapshot'), volume: existing('volume') }],
      () => ['RestoreSnapshot', { snapshot: existing('snapshot'), volume: fresh('volume').name }],
      () => ['RollbackSnapshot', { snapshot: existing('snapshot') }],
    ],
  },
  Schedule: {
    kind: 'schedule',
    weight: 2,
    requests: (draw) => [
      ...withSpec('Schedule', 'schedule', 2, scheduleSpec).requests(draw),
      () => ['RunSchedule', { name: draw.existing('schedule') }],
    ],
  },
  NotificationTarget: {
    kind: 'notificationTarget',
    weight: 1,
    requests: () => [
      () => ['CreateNotificationTarget', { name: 'ops', spec: { url: 'http://127.0.0.1:1' } }],
      () => ['SetNotificationTargetSecrets', { name: 'ops', secretPath: '/token' }],
    ],
  },
  BackupTarget: {
    kind: 'dataBackupTarget',
    weight: 2,
    requests: () => [
      () => ['CreateBackupTarget', { name: 'nas', spec: { location: '/mnt/backups' } }],
      () => ['SetBackupTargetSecrets', { name: 'nas', recoveryKey: 'a'.repeat(64) }],
    ],
  },
  Backup: {
    kind: 'dataBackup',
    weight: 5,
    requests({ chance, existing, fresh }) {
      const backup = existing('dataBackup')
      return [
        () => ['CreateBackup', { ...fresh('dataBackup'), volume: existing('volume') }],
        () => [
          'CreateBackup',
          { ...fresh('dataBackup'), virtualMachine: existing('virtualMachine') },
        ],
        () => ['RestoreBackup', { backup, start: true }],
        () => ['RestoreBackup', { backup, name: fresh('volume').name, start: chance(0.5) }],
        () => ['VerifyBackup', { name: backup }],
      ]
    },
  },
  Image: {
    kind: 'image',
    weight: 1,
    requests({ existing, fresh, pick }) {
      const visibility = { private: pick([false, false, true]) }
      const url = `${pick(['https', 'https', 'HTTP', ' http'])}://images.invalid/disk.raw`
      return [
        () => [
          'CreateImage',
          { ...fresh('image'), spec: { url, sha256: pick(['a', 'B']).repeat(64), ...visibility } },
        ],
        () => [
          'UpdateImage',
          { name: existing('image'), updateMask: 'private', specPatch: visibility },
        ],
      ]
    },
  },
  StoragePool: {
    kind: 'pool',
    weight: 1,
    requests({ existing, pick }) {
      const name = pick(['p0', 'p1'])
      const spec = { node: existing('node'), kind: 'STORAGE_POOL_KIND_FILE_THIN', path: `/${name}` }
      return [() => ['CreateStoragePool', { name, spec }]]
    },
  },
  Node: {
    kind: 'node',
    weight: 1,
    requests({ chance, existing, pick }) {
      const label = `network.keelson.io/${pick(['public', 'br-ex'])}`
      const setLabels = { [label]: pick(['', 'br-ex', 'false', 'longer-than-a-link-name']) }
      return [
        () => ['UpdateNode', { name: existing('node'), setLabels, schedulable: chance(0.8) }],
        () => ['UpdateNode', { name: existing('node'), removeLabels: [label], schedulable: true }],
      ]
    },
  },
}

const WEIGHTED = Object.entries(RESOURCES).flatMap((entry) =>
  Array.from({ length: entry[1].weight }, () => entry),
)

/** The next request of a caller. */
export function randomRequest(draw: Draw): Request {
  const { chance, existing, fresh, pick } = draw
  const [message, { kind, requests }] = pick(WEIGHTED)
  if (chance(0.82)) return pick(requests(draw))()

  const name = existing(kind)
  if (chance(0.8)) {
    const node = existing('node')
    return [`Delete${message}`, { name, node, force: chance(0.1), keepVolumes: chance(0.1) }]
  }

  const noun = KINDS.find(({ resource }) => resource?.kind === kind)?.resource?.noun
  return ['UpdateLabels', { kind: noun, name, setLabels: fresh(kind).labels }]
}
