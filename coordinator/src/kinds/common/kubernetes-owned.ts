/**
 * Refuses direct changes to resources that a Kubernetes object manages, because its next reconcile
 * would undo them.
 */
import type { KubernetesObject, ObjectMeta } from '@keelson/shared/model'
import type { Stamp } from './command.ts'
import { refusePrecondition } from './refuse.ts'
import { refuseField } from './rules.ts'

const KIND = /^[A-Z][A-Za-z0-9]{0,62}$/
const NAMESPACE = /^([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?)?$/
const NAME = /^[a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?$/
const UID = /^[-0-9A-Za-z]{1,64}$/

/**
 * The same object. INVALID_ARGUMENT, with its field, for one that Kubernetes cannot have; wholly
 * empty is none.
 */
export function admitKubernetesObject(object: KubernetesObject): KubernetesObject {
  const { kind, name, namespace, uid } = object
  if ([kind, name, namespace, uid].every((text) => text === '')) return object

  const check = (field: string, text: string, allowed: RegExp) => {
    if (!allowed.test(text)) {
      refuseField(
        `kubernetes.${field}`,
        `"${text.slice(0, 80)}" is not a valid Kubernetes identifier`,
      )
    }
  }

  check('kind', kind, KIND)
  check('namespace', namespace, NAMESPACE)
  check('name', name, NAME)
  check('uid', uid, UID)
  return object
}

/**
 * Raises FAILED_PRECONDITION, with the command to use, if the caller must `verb` the resource in
 * Kubernetes. `help` says how to do it here anyway.
 */
export function refuseKubernetesOwned(
  noun: string,
  { kubernetes, name }: Pick<ObjectMeta, 'kubernetes' | 'name'>,
  { role }: Pick<Stamp, 'role'>,
  verb: 'edit' | 'delete',
  ...help: string[]
): void {
  if (!kubernetes || role === 'kubernetes') return

  const { kind, name: object, namespace } = kubernetes
  const where = namespace === '' ? '' : ` of namespace ${namespace}`
  const scope = namespace === '' ? '' : ` -n ${namespace}`
  refusePrecondition(
    `${noun} "${name}" is managed by Kubernetes, as ${kind} "${object}"${where}`,
    `${verb} it there: kubectl${scope} ${verb} ${kind.toLowerCase()} ${object}`,
    ...help,
  )
}
