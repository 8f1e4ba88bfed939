/** Resolves the CPUs and memory of a VMInstance. */
import { suggestion } from '@keelson/shared/errors'
import type { ApiServer } from '../../api-server/index.ts'
import { countDevices, findType, instanceTypeToDemand, TYPE_NAMES } from '../instance-type/index.ts'
import type { VmInstance } from './definition.ts'

export interface InstanceSize {
  readonly compute: ReturnType<typeof instanceTypeToDemand>
  /** Sockets that the CPUs are spread over. */
  readonly sockets: number
  /** Type that KubeVirt has; absent for one it does not know, and for numbers. */
  readonly instanceType?: string
}

/** Finds a VM's size, or explains why there is none. */
export async function resolveInstanceSize(
  api: ApiServer,
  { spec }: VmInstance,
): Promise<InstanceSize | string> {
  const { cpuModel, gpus = [], instanceType = '', resources = {} } = spec
  const { cpu, memory, sockets } = resources
  const type = cpu && memory && sockets ? undefined : await findType(api, instanceType)
  if (!type && !(cpu && memory && sockets)) {
    return `there is no instanceType "${instanceType}"${suggestion(instanceType, TYPE_NAMES)}`
  }

  const size = type
    ? type.spec
    : { cpu: { guest: Number(cpu) * Number(sockets) }, memory: { guest: String(memory) } }

  const compute = instanceTypeToDemand(size)
  const asked = countDevices(gpus.map(({ name }) => name))
  return {
    compute: {
      ...compute,
      devices: [...compute.devices, ...asked],
      cpuModel: cpuModel || compute.cpuModel,
    },
    sockets: type ? 1 : Number(sockets),
    ...(type?.isObject && { instanceType }),
  }
}
