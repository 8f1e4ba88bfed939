/**
 * Declares the API kinds and TypeScript types of the KubeVirt and CDI objects that Keelson uses.
 */
import type { KubeObject, ObjectKind } from '../../api-server/index.ts'

const kubevirt = (kind: string, plural: string): ObjectKind => ({
  apiVersion: 'kubevirt.io/v1',
  kind,
  plural,
  namespaced: true,
})

/** KubeVirt's VirtualMachines. */
export const VIRTUAL_MACHINES = kubevirt('VirtualMachine', 'virtualmachines')
/** KubeVirt's VirtualMachineInstances. */
export const INSTANCES = kubevirt('VirtualMachineInstance', 'virtualmachineinstances')
/** KubeVirt's VirtualMachineInstanceMigrations. */
export const MIGRATIONS = kubevirt(
  'VirtualMachineInstanceMigration',
  'virtualmachineinstancemigrations',
)
/** CDI's DataVolumes. */
export const DATA_VOLUMES: ObjectKind = {
  apiVersion: 'cdi.kubevirt.io/v1beta1',
  kind: 'DataVolume',
  plural: 'datavolumes',
  namespaced: true,
}

/** A condition as KubeVirt writes it. */
export interface KubeVirtCondition {
  readonly type: string
  readonly status: string
  readonly reason?: string
  readonly message?: string
}

/** A KubeVirt VirtualMachine. */
export interface KubeVirtVm extends KubeObject {
  readonly spec: {
    readonly runStrategy?: string
    readonly running?: boolean
    readonly template: {
      readonly metadata?: Pick<KubeObject['metadata'], 'annotations' | 'labels'>
      readonly spec: InstanceSpec
    }
    readonly [field: string]: unknown
  }
  readonly status?: {
    readonly printableStatus?: string
    readonly conditions?: readonly KubeVirtCondition[]
  }
}

/** A disk or CD-ROM drive, named after its volume. */
export interface DiskDevice {
  readonly name: string
  readonly disk?: { readonly bus?: string; readonly readonly?: boolean }
  readonly cdrom?: object
  readonly serial?: string
  readonly shareable?: boolean
  readonly blockSize?: { readonly custom: { readonly logical: number; readonly physical: number } }
}

/** The spec of an instance, or of a VM's template. */
export interface InstanceSpec {
  readonly domain?: {
    readonly devices?: { readonly disks?: readonly DiskDevice[]; readonly [field: string]: unknown }
    readonly [field: string]: unknown
  }
  readonly volumes?: readonly {
    readonly name: string
    readonly persistentVolumeClaim?: { readonly claimName: string; readonly hotpluggable?: boolean }
    readonly dataVolume?: { readonly name: string }
  }[]
  readonly affinity?: {
    readonly nodeAffinity?: {
      readonly requiredDuringSchedulingIgnoredDuringExecution?: {
        readonly nodeSelectorTerms: readonly {
          readonly matchExpressions?: readonly object[]
          readonly matchFields?: readonly { readonly values?: readonly string[] }[]
        }[]
      }
      readonly preferredDuringSchedulingIgnoredDuringExecution?: readonly object[]
    }
  }
  readonly [field: string]: unknown
}

/** A VirtualMachineInstance: a running VM. */
export interface KubeVirtVmi extends KubeObject {
  readonly spec: InstanceSpec
  readonly status?: {
    readonly phase?: string
    readonly nodeName?: string
    /** The nodes of its launcher pods, by pod UID. */
    readonly activePods?: Readonly<Record<string, string>>
    /** The node that it must leave because of a drain. */
    readonly evacuationNodeName?: string
    readonly conditions?: readonly KubeVirtCondition[]
    readonly interfaces?: readonly {
      readonly name?: string
      readonly ipAddress?: string
      readonly ipAddresses?: readonly string[]
    }[]
    readonly volumeStatus?: readonly {
      readonly name: string
      readonly persistentVolumeClaimInfo?: { readonly claimName?: string }
    }[]
    readonly phaseTransitionTimestamps?: readonly {
      readonly phase?: string
      readonly phaseTransitionTimestamp?: string
    }[]
    readonly migrationState?: {
      readonly startTimestamp?: string
      readonly completed?: boolean
      readonly failed?: boolean
    }
  }
}

/** A VirtualMachineInstanceMigration. */
export interface Migration extends KubeObject {
  readonly spec: {
    readonly vmiName: string
    readonly addedNodeSelector?: Readonly<Record<string, string>>
    /** The two ends of a migration to another namespace or cluster. */
    readonly sendTo?: object
    readonly receive?: object
  }
  readonly status?: {
    readonly phase?: string
    readonly conditions?: readonly KubeVirtCondition[]
    readonly migrationState?: { readonly failureReason?: string }
  }
}

/** Whether a migration has succeeded or failed. */
export function hasEnded({ status }: Migration): boolean {
  return status?.phase === 'Succeeded' || status?.phase === 'Failed'
}

/** A CDI DataVolume: a claim with initial content. */
export interface DataVolume extends KubeObject {
  readonly status?: {
    readonly phase?: string
    readonly progress?: string
    readonly conditions?: readonly KubeVirtCondition[]
  }
}
