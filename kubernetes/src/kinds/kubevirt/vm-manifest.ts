/**
 * Builds the KubeVirt VirtualMachine for a Keelson VM, pinned to the nodes that reserve capacity
 * for it.
 */
import { GuestOs, type VirtualMachine } from '@keelson/shared/api'
import { VM_NAME_LABEL } from '../../cluster/index.ts'
import { MANAGED_BY_LABEL } from '../published/index.ts'
import {
  DISK_DEVICE_PREFIX,
  domainDevices,
  domainResources,
  podNetwork,
  WINDOWS_DOMAIN_SETTINGS,
} from './domain.ts'
import type { Guest } from './guest.ts'
import { assignmentLabel } from './names.ts'
import type { KubeVirtVm, KubeVirtVmi } from './objects.ts'
import { APPLIED_STRATEGY, toRunStrategy } from './strategy.ts'

/** Annotation that an instance inherits from its VM: the start that it belongs to. */
const STARTS = 'keelson.io/starts'

/** Whether a restart was requested after the instance was created. */
export function predatesRestart({ metadata }: KubeVirtVmi, { spec }: KubeVirtVm): boolean {
  const startsOf = (annotations?: Readonly<Record<string, string>>) =>
    Number(annotations?.[STARTS] ?? 0)

  return startsOf(metadata.annotations) < startsOf(spec.template.metadata?.annotations)
}

/**
 * The object for KubeVirt. `nodes` are those of Kubernetes where it may run, the one where it
 * belongs first; without any it does not run.
 */
export function buildKubeVirtVm(
  { meta, spec, status }: VirtualMachine,
  guest: Guest,
  nodes: readonly string[],
): KubeVirtVm {
  const { cpuModel, instanceType, name, namespace, owner, preference } = guest
  const labels = { ...guest.labels, ...MANAGED_BY_LABEL, [VM_NAME_LABEL]: meta!.name }
  const compute = spec!.compute!
  const { architecture } = compute

  // The VM "shop/web" is "shop--web" here, and its guest is "web".
  const [, tenant, hostname] = /^(.+?)--([a-z0-9].*)$/.exec(name) ?? []
  const runStrategy = nodes.length > 0 ? toRunStrategy(spec!.runPolicy) : 'Halted'
  const annotations = { [APPLIED_STRATEGY]: runStrategy }
  return {
    metadata: { name, namespace, labels, annotations, ...(owner && { ownerReferences: [owner] }) },
    spec: {
      runStrategy,
      ...(instanceType && {
        instancetype: { kind: 'VirtualMachineClusterInstancetype', name: instanceType },
      }),
      ...(preference && {
        preference: { kind: 'VirtualMachineClusterPreference', name: preference },
      }),
      template: {
        metadata: {
          labels,
          annotations: {
            // A VM on the pod network can migrate too, but gets a new address.
            'kubevirt.io/allow-pod-bridge-network-live-migration': 'true',
            ...(status?.starts && { [STARTS]: String(status.starts) }),
          },
        },
        spec: {
          affinity: { nodeAffinity: affinityTo(meta!.name, nodes) },
          ...(architecture && { architecture }),
          ...(hostname && tenant === meta!.tenant && { hostname }),
          // A node drain waits while Keelson migrates the VM to a node with capacity.
          evictionStrategy: 'External',
          terminationGracePeriodSeconds: 30,
          domain: {
            ...(instanceType
              ? cpuModel && { cpu: { model: cpuModel } }
              : domainResources(compute, guest.sockets)),
            ...(compute.guestOs === GuestOs.GUEST_OS_WINDOWS && WINDOWS_DOMAIN_SETTINGS),
            ...firmwareOf(guest),
            devices: domainDevices(compute, guest),
          },
          ...connectionsOf(guest),
        },
      },
    },
  }
}

/** A merge patch with only the power state and placement of a VM. */
export function powerAndPlacement({ metadata, spec }: KubeVirtVm, seen: KubeVirtVm): object {
  const { runStrategy, template } = spec
  return {
    metadata: { annotations: metadata.annotations, resourceVersion: seen.metadata.resourceVersion },
    spec: { runStrategy, template: { ...template, spec: { affinity: template.spec.affinity } } },
  }
}

function firmwareOf({ bootloader, uuid }: Guest) {
  // What is signed is checked in a mode of the CPU that the guest cannot enter by itself.
  const isSecure = bootloader && 'efi' in bootloader && bootloader.efi.secureBoot
  return {
    firmware: { uuid, ...(bootloader && { bootloader }) },
    ...(isSecure && { features: { smm: { enabled: true } } }),
  }
}

/** Only these nodes, preferably the first, and those that the VM is assigned to later. */
function affinityTo(vm: string, nodes: readonly string[]) {
  const terms = nodes.map((node) => ({
    matchFields: [{ key: 'metadata.name', operator: 'In', values: [node] }],
  }))

  const assigned = { matchExpressions: [{ key: assignmentLabel(vm), operator: 'Exists' }] }
  const nodeSelectorTerms = [...terms, assigned]
  return {
    requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms },
    preferredDuringSchedulingIgnoredDuringExecution: [
      { weight: 100, preference: nodeSelectorTerms[0] },
    ],
  }
}

/** Networks, volumes and secrets behind what the devices say. */
function connectionsOf(guest: Guest) {
  const { cloudInit, disks, hasNetworkData, namespace, networks, sshKeys } = guest
  const volumes = disks.map(({ claim, isHotplugged, name }) => ({
    name: DISK_DEVICE_PREFIX + name,
    persistentVolumeClaim: { claimName: claim, ...(isHotplugged && { hotpluggable: true }) },
  }))

  const secretRef = { name: cloudInit }
  const cloudInitNoCloud = { secretRef, ...(hasNetworkData && { networkDataSecretRef: secretRef }) }

  return {
    networks: [
      ...podNetwork(guest).map(({ name }) => ({ name, pod: {} })),
      ...networks.map(({ name, network }) => ({
        name,
        multus: { networkName: `${namespace}/${network}` },
      })),
    ],
    volumes: [...volumes, ...(cloudInit ? [{ name: 'cloudinitdisk', cloudInitNoCloud }] : [])],
    ...(sshKeys && {
      accessCredentials: [
        {
          sshPublicKey: {
            source: { secret: { secretName: sshKeys } },
            propagationMethod: { noCloud: {} },
          },
        },
      ],
    }),
  }
}
