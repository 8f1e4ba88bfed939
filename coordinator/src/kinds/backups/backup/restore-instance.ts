/**
 * Plans the Kubernetes objects of a restored VMInstance. The restore gives the VM and its volumes
 * the names of those objects' records, and the Kubernetes layer creates the objects afterward.
 */
import { kubernetesRecordName } from '@keelson/shared/kubernetes-names'
import { checkName, type KubernetesObject, localName, nameInUse } from '@keelson/shared/model'
import { vmEngineStatus } from '../../../state/index.ts'
import { derivedUid } from '../../common/compose.ts'
import { refuseInvalid } from '../../common/refuse.ts'
import type { RestoreContext, SavedVm } from './networks/index.ts'

/** The limits of the CRDs, which leave room for the prefixes of KubeVirt's objects. */
const MAX_INSTANCE_NAME_LENGTH = 51
const MAX_DISK_NAME_LENGTH = 55

/** An object that does not exist yet, and the name of its VM or volume. */
export interface PlannedObject {
  readonly object: KubernetesObject
  readonly record: string
}

/** A VMInstance with its VMDisks, in the order of the backup's disks. */
export interface PlannedInstance extends PlannedObject {
  readonly disks: readonly PlannedObject[]
}

/** Undefined if the backup is restored as an ordinary VM. ALREADY_EXISTS if the name is taken. */
export function planInstance(context: RestoreContext, saved: SavedVm): PlannedInstance | undefined {
  const { command, draft, notes, tenant } = context
  if (!saved.instance) return undefined

  if (!vmEngineStatus(draft.state).kubevirtInstalled) {
    notes.add('KubeVirt is not installed, so it is restored without its VMInstance')
    return undefined
  }

  const keepsName = command.name === '' || localName(command.name) === localName(saved.name)
  const name = keepsName ? saved.instance.name : checkName('VM', localName(command.name))
  if (name.length > MAX_INSTANCE_NAME_LENGTH) {
    refuseInvalid(`name: that of a VMInstance has at most ${MAX_INSTANCE_NAME_LENGTH} characters`)
  }

  const object = { ...saved.instance, name, uid: '' }
  const record = kubernetesRecordName(object, tenant)
  const title = `VMInstance ${object.namespace}/${name}`
  const existing = draft.get('virtualMachine', record)
  if (existing) {
    const ageMs = draft.stamp.now - existing.meta.createdAt
    const remedy =
      'choose another name with --name, or delete the VMInstance, which keeps its disks'

    throw nameInUse('VMInstance', `${object.namespace}/${name}`, ageMs, remedy)
  }

  const disks: PlannedObject[] = []
  for (const disk of saved.spec.disks) {
    const names = [
      ...(name === saved.instance.name ? [disk.name] : []),
      `${name}-${disk.name}`,
      `restored-${derivedUid(draft.stamp.uid, disk.name).slice(0, 8)}`,
    ]

    disks.push(firstFreeDisk(context, object.namespace, names, disks))
  }

  const diskNames = disks.map((disk) => disk.object.name).join(', ')
  notes.add(`it becomes ${title}, with the VMDisks ${diskNames}`)
  return { disks, object, record }
}

/** VMDisks outlive their VMInstance, so even the original names can be taken. */
function firstFreeDisk(
  { draft, tenant }: RestoreContext,
  namespace: string,
  names: readonly string[],
  planned: readonly PlannedObject[],
): PlannedObject {
  const isFree = ({ record }: PlannedObject): boolean =>
    !draft.get('volume', record) && !planned.some((other) => other.record === record)

  return names
    .filter((name) => name.length <= MAX_DISK_NAME_LENGTH)
    .map((name) => ({ kind: 'VMDisk', namespace, name: name.replaceAll('.', '-'), uid: '' }))
    .map((object) => ({ object, record: kubernetesRecordName(object, tenant) }))
    .find(isFree)!
}
