/** Objects of KubeVirt, and of CDI, which fills volumes for it, as far as they are used here. */
import type { KubeObject, ObjectKind } from '../../api-server/index.ts'

const kubevirt = (kind: string, plural: string): ObjectKind => ({
  apiVersion: 'kubevirt.io/v1',
  kind,
  plural,
  namespaced: true,
})

/** Machines as they should be. */
export const VIRTUAL_MACHINES = kubevirt('VirtualMachine', 'virtualmachines')
/** Machines that run. */
export const INSTANCES = kubevirt('VirtualMachineInstance', 'virtualmachineinstances')
/** Machines on their way to other hosts. */
export const MIGRATIONS = kubevirt(
  'VirtualMachineInstanceMigration',
  'virtualmachineinstancemigrations',
)
/** Claims that are filled with something. */
export const DATA_VOLUMES: ObjectKind = {
  apiVersion: 'cdi.kubevirt.io/v1beta1',
  kind: 'DataVolume',
  plural: 'datavolumes',
  namespaced: true,
}

/** A condition as KubeVirt writes it. */
export interface EngineCondition {
  readonly type: string
  readonly status: string
  readonly reason?: string
  readonly message?: string
}

/** A machine as it should be. */
export interface EngineMachine extends KubeObject {
  readonly spec: {
    readonly runStrategy?: string
    readonly template: {
      readonly metadata?: Pick<KubeObject['metadata'], 'annotations' | 'labels'>
      readonly spec: InstanceSpec
    }
    readonly [field: string]: unknown
  }
  readonly status?: {
    readonly printableStatus?: string
    readonly conditions?: readonly EngineCondition[]
  }
}

interface InstanceSpec {
  readonly affinity?: {
    readonly nodeAffinity?: {
      readonly requiredDuringSchedulingIgnoredDuringExecution?: {
        readonly nodeSelectorTerms: readonly {
          readonly matchFields?: readonly { readonly values?: readonly string[] }[]
        }[]
      }
      readonly preferredDuringSchedulingIgnoredDuringExecution?: readonly object[]
    }
  }
  readonly [field: string]: unknown
}

/** A machine that runs. */
export interface Instance extends KubeObject {
  readonly spec: InstanceSpec
  readonly status?: {
    readonly phase?: string
    readonly nodeName?: string
    /** Node that it has to leave, because somebody drains it. */
    readonly evacuationNodeName?: string
    readonly conditions?: readonly EngineCondition[]
    readonly interfaces?: readonly {
      readonly name?: string
      readonly ipAddress?: string
      readonly ipAddresses?: readonly string[]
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

/** The way of a machine to another host. */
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
    readonly conditions?: readonly EngineCondition[]
    readonly migrationState?: { readonly failureReason?: string }
  }
}

/** Whether a migration has succeeded or failed. */
export function hasEnded({ status }: Migration): boolean {
  return status?.phase === 'Succeeded' || status?.phase === 'Failed'
}

/** A claim that is filled with something. */
export interface DataVolume extends KubeObject {
  readonly status?: {
    readonly phase?: string
    readonly progress?: string
    readonly conditions?: readonly EngineCondition[]
  }
}
