/** Resolves the names of instance types to CPUs and memory. */
import type { ApiServer, KubeObject, ObjectKind } from '../../api-server/index.ts'
import type { InstanceTypeSpec } from './demand.ts'
import { KNOWN_TYPES } from './table.ts'

export * from './demand.ts'

const TYPES: ObjectKind = {
  apiVersion: 'instancetype.kubevirt.io/v1beta1',
  kind: 'VirtualMachineClusterInstancetype',
  plural: 'virtualmachineclusterinstancetypes',
}

const PREFERENCES: ObjectKind = {
  apiVersion: TYPES.apiVersion,
  kind: 'VirtualMachineClusterPreference',
  plural: 'virtualmachineclusterpreferences',
}

/** A type, and whether KubeVirt has an object of it that VMs can refer to. */
export interface InstanceType {
  readonly spec: InstanceTypeSpec
  readonly isObject: boolean
}

/** Finds the type of a name; the cluster's own object counts more than what is known here. */
export async function findType(api: ApiServer, name: string): Promise<InstanceType | undefined> {
  const object = await api.get<KubeObject & { readonly spec: InstanceTypeSpec }>(TYPES, name)
  if (object) return { spec: object.spec, isObject: true }

  const spec = KNOWN_TYPES.get(name)
  return spec && { spec, isObject: false }
}

/** Names of the types that are known without objects. */
export const TYPE_NAMES: readonly string[] = [...KNOWN_TYPES.keys()]

/** Whether KubeVirt has a preference of this name. */
export async function hasPreference(api: ApiServer, name: string): Promise<boolean> {
  return name !== '' && (await api.get(PREFERENCES, name)) !== undefined
}
