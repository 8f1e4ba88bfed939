/** Names the VMs and volumes that belong to Kubernetes objects. */
import { createHash } from 'node:crypto'
import type { KubernetesObject } from '../model/index.ts'

const MAX_LENGTH = 63
const HASH_LENGTH = 8

/**
 * The name of an object's record. It does not depend on the UID, so a recreated object finds its
 * record again. `tenant` is empty for a namespace without one.
 */
export function kubernetesRecordName(
  { kind, name, namespace }: Pick<KubernetesObject, 'kind' | 'name' | 'namespace'>,
  tenant: string,
): string {
  const hash = createHash('sha256').update(`${kind}/${namespace}/${name}`).digest('hex')
  const prefix = `${tenant || namespace}-${name}`.replaceAll(/[^a-z0-9-]/g, '-')
  return `${prefix.slice(0, MAX_LENGTH - HASH_LENGTH - 1)}-${hash.slice(0, HASH_LENGTH)}`
}
