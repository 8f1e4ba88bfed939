/**
 * Golden script verbs for VMs:
 *
 *     vm create web --cpu 2 --memory 2GiB --new root=10GiB/2 --volumes data,shared:ro
 *         [--networks lan,office=10.2.0.9]
 *     vm update web --policy Halted        vm move web --to a2        vm delete web
 *     vm report web Running a1 --ip eth0=10.0.0.1 --message no-agent   vm report web gone
 *     vm power web Restart [--seen 0]      vm move web --outvoted
 *     policy guarantee rack=Enforce        standbys assign
 *
 * `--role kubernetes` calls as the Kubernetes layer; `--object shop/web` names its object.
 */
import type {
  EngineReport,
  EvictionPolicy,
  GuaranteeMode,
  NewVolume,
  PowerAction,
  Role,
  RunPolicy,
  VirtualMachineDisk,
  VirtualMachinePhase,
  VirtualMachineSpec,
} from '@keelson/shared/model'
import { NO_RULES, parseSize } from '@keelson/shared/model'
import type { ScriptCommand } from '@keelson/shared/testing'
import { pendingFailoverNodes, planVirtualMachines } from '../kinds/index.ts'
import { policyId } from '../state/index.ts'
import { list, longKey, pairs, submit, type Verb } from './script-tools.ts'
import { showDecision } from './show.ts'
import type { Fields, World } from './world.ts'

export const VM_VERBS: Readonly<Record<string, Verb>> = {
  'vm create': (world, command, [name = '']) =>
    submit(world, 'CreateVirtualMachine', name, creation(world, command, name)),
  'vm kubevirt-installed': (world) => submit(world, 'ReportKubeVirt', 'info', { installed: true }),
  'vm create-batch': createBatch,
  'vm update': (world, command, [name = '']) => {
    const { flag, has } = command
    const policy = flag('policy')
    const before = world.state.virtualMachines.get(name)
    const changed = SPEC_FLAGS.some((one) => flag(one) !== undefined)
    return submit(world, 'UpdateVirtualMachine', name, {
      name,
      setLabels: pairs(list(flag('labels'))),
      removeLabels: [],
      expectedResourceVersion: Number(flag('expect') ?? 0),
      dryRun: has('dry-run'),
      ...asked(world, command, name),
      ...(policy !== undefined && { runPolicy: policy as RunPolicy }),
      ...(changed && before && { spec: specOf(command, name, before.spec) }),
    })
  },
  'vm move': (world, { flag, has }, [name = '']) =>
    submit(world, 'MoveVirtualMachine', name, {
      name,
      toNode: flag('to') ?? '',
      allowRestart: has('allow-restart'),
      isOutvoted: has('outvoted'),
      dryRun: has('dry-run'),
    }),
  'vm power': (world, { flag }, [name = '', action]) =>
    submit(world, 'PowerVirtualMachine', name, {
      name,
      action: action as PowerAction,
      ...(flag('seen') !== undefined && { seenStarts: Number(flag('seen')) }),
    }),
  'vm delete': (world, command, [name = '']) =>
    submit(world, 'DeleteVirtualMachine', name, {
      name,
      keepVolumes: command.has('keep-volumes'),
      force: command.has('force'),
      ...asked(world, command, name),
    }),
  'vm report': (world, command, [name = '', phase = '', node = '']) =>
    submit(world, 'ReportVirtualMachine', name, {
      name,
      ...(phase !== 'gone' && { report: reported(command, phase, node) }),
    }),
  'policy guarantee': setGuarantee,
  'standbys assign': (world) =>
    submit(world, 'AssignFailoverNodes', 'standbys', {
      failoverNodes: pendingFailoverNodes(world.state),
    }),
  'vm refresh': (world, _command, machines) =>
    submit(world, 'RefreshVirtualMachines', 'machines', { machines }),
}

/** Who asks, and the object that it is about. */
function asked(world: World, { flag }: ScriptCommand, name: string) {
  const [namespace = '', object = ''] = flag('object')?.split('/') ?? []
  const role = flag('role') as Role | undefined
  return {
    ...(role && { stamp: { ...world.stamp(name), role } }),
    ...(flag('object') !== undefined && {
      kubernetes: { kind: 'VMInstance', namespace, name: object, uid: `uid-of-${object}` },
    }),
  }
}

function reported({ flag }: ScriptCommand, phase: string, node: string): EngineReport {
  const addresses = Object.entries(pairs(list(flag('ip'))))
  return {
    name: 'KubeVirt',
    phase: phase as VirtualMachinePhase,
    node,
    message: flag('message') ?? '',
    addresses: addresses.map(([name, address]) => ({ interface: name, ipAddresses: [address] })),
  }
}

/** `policy guarantee rack=Enforce hosts=Warn [--tenant blue]`: all guarantees of a scope. */
function setGuarantee(
  world: World,
  { flag }: ScriptCommand,
  guarantees: readonly string[],
): string {
  const name = flag('tenant') ?? ''
  const scope = name === '' ? 'Cluster' : 'Tenant'
  const id = policyId(scope, name)
  return submit(world, 'SetPolicy', id, {
    expectedVersion: world.state.policies.get(id)?.versions.at(-1)?.version ?? 0,
    policy: {
      scope,
      name,
      version: 0,
      weights: {},
      guarantees: guarantees.map((text) => {
        const [domain = '', mode] = text.split('=')
        const failureDomain = domain === 'hosts' ? '' : longKey(domain)
        return { failureDomain, losses: 1, mode: mode as GuaranteeMode }
      }),
    },
  })
}

/** Flags that change a spec when they are given. */
const SPEC_FLAGS = [
  'cpu',
  'memory',
  'new',
  'volumes',
  'nodes',
  'apart-from',
  'pinned',
  'evict',
  'networks',
]

/** Plans all of them as one problem, then creates each where it was planned. */
function createBatch(world: World, command: ScriptCommand, names: readonly string[]): string {
  const commands = names.map((name) => ({
    type: 'CreateVirtualMachine' as const,
    stamp: world.stamp(name),
    ...creation(world, command, name),
  }))

  const plans = planVirtualMachines(world.state, commands)
  return commands
    .map((one, index) => {
      const plan = plans[index]
      if (plan?.node === '') return `error RESOURCE_EXHAUSTED: ${plan.report.summary}`
      return showDecision(world.decide({ ...one, ...(plan && { plan }) }), world.state)
    })
    .join('\n')
}

function creation(
  world: World,
  command: ScriptCommand,
  name: string,
): Fields<'CreateVirtualMachine'> {
  const { flag, has } = command
  const spec = specOf(command, name)
  const tenant = flag('tenant')
  const made = spec.disks.filter(({ source }) => source.type === 'NewVolume')
  return {
    name,
    labels: pairs(list(flag('labels'))),
    ...(tenant !== undefined && { tenant }),
    dryRun: has('dry-run'),
    spec,
    volumeUids: made.map((disk) => world.stamp(`${name}/${disk.name}`).uid),
    ...asked(world, command, name),
  }
}

/** `--networks lan,office=10.2.0.9`: one interface in each. */
function interfacesOf(text: string | undefined): VirtualMachineSpec['interfaces'] {
  return list(text).map((one, index) => {
    const [network = '', address] = one.split('=')
    const ipAddresses = address === undefined ? [] : [address]
    return { name: `eth${index}`, network, macAddress: '', ipAddresses }
  })
}

/** A spec of small numbers, or `base`, with what the flags say. */
function specOf(
  { flag, has }: ScriptCommand,
  name: string,
  base: VirtualMachineSpec = SMALL,
): VirtualMachineSpec {
  const apart = list(flag('apart-from'))
  const disks = [...newDisks(name, flag('new'), has('keep')), ...oldDisks(flag('volumes'))]
  const given = flag('new') !== undefined || flag('volumes') !== undefined
  return {
    ...base,
    runPolicy: (flag('policy') ?? base.runPolicy) as RunPolicy,
    compute: {
      ...base.compute,
      vcpus: Number(flag('cpu') ?? base.compute.vcpus),
      memoryBytes: parseSize(flag('memory') ?? String(base.compute.memoryBytes)),
    },
    rules: {
      ...base.rules,
      ...(flag('nodes') !== undefined && { nodes: list(flag('nodes')) }),
      ...(flag('pinned') !== undefined && { pinned: flag('pinned') === 'yes' }),
      ...(apart.length > 0 && {
        affinities: [
          {
            target: 'VirtualMachine' as const,
            names: apart,
            labelSelector: '',
            relation: 'Apart' as const,
            failureDomain: '',
            strength: 'Required' as const,
            weight: 1,
          },
        ],
      }),
    },
    disks: given ? disks : base.disks,
    interfaces: flag('networks') === undefined ? base.interfaces : interfacesOf(flag('networks')),
    evictionPolicy: (flag('evict') ?? base.evictionPolicy) as EvictionPolicy,
  }
}

const SMALL: VirtualMachineSpec = {
  runPolicy: 'Always',
  compute: {
    vcpus: 1,
    cpuPolicy: 'Shared',
    isolateEmulatorThread: false,
    memoryBytes: 2 ** 30,
    hugepageSizeBytes: 0,
    numaPolicy: 'Any',
    devices: [],
    cpuModel: 'host-model',
    cpuFeatures: [],
    architecture: 'amd64',
    tpm: false,
    headless: false,
  },
  rules: NO_RULES,
  disks: [],
  interfaces: [],
  volumeLocality: 'Preferred',
  evictionPolicy: 'Migrate',
  priority: 0,
}

/** A small VM's spec, for tests that change what matters to them. */
export function vmSpec(changes: Partial<VirtualMachineSpec> = {}): VirtualMachineSpec {
  return { ...SMALL, ...changes }
}

/** A disk with a volume made for it. */
export function newDisk(
  vm: string,
  name: string,
  fields: { readonly sizeBytes: number; readonly replicas?: number; readonly keep?: boolean },
): VirtualMachineDisk {
  const { keep = false, replicas = 1, sizeBytes } = fields
  const newVolume: NewVolume = {
    name: `${vm}-${name}`,
    keep,
    spec: { sizeBytes, storageClass: '', pool: '', replicas, nodes: [], sourceSnapshot: '' },
  }

  return { name, source: { type: 'NewVolume', newVolume }, bus: 'Virtio', readOnly: false }
}

/** A disk of a volume that exists. */
export function volumeDisk(volume: string, readOnly = false): VirtualMachineDisk {
  return { name: volume, source: { type: 'Volume', volume }, bus: 'Virtio', readOnly }
}

/** `root=10GiB/2,log=1GiB`: name, size, replicas. */
function newDisks(vm: string, text: string | undefined, keep: boolean): VirtualMachineDisk[] {
  return list(text).map((item) => {
    const [, name = '', size = '', replicas = '1'] = /^([^=]+)=([^/]+)(?:\/(\d))?$/.exec(item) ?? []
    const sizeBytes = parseSize(size)
    return newDisk(vm, name, { sizeBytes, replicas: Number(replicas), keep })
  })
}

/** `data,shared:ro`. */
function oldDisks(text: string | undefined): VirtualMachineDisk[] {
  return list(text).map((item) => {
    const [volume = '', mode] = item.split(':')
    return volumeDisk(volume, mode === 'ro')
  })
}
