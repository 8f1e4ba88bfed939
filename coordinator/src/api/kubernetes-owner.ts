/** Decodes the Kubernetes object that a request names as the owner of a resource. */
import type { KubernetesObject as WireObject } from '@keelson/shared/api'
import { kubernetesObjectCodec } from '@keelson/shared/codec'
import type { KubernetesObject } from '@keelson/shared/model'

/** The request, with its field `kubernetes` decoded. */
export function withDecodedOwner<R extends { readonly kubernetes?: WireObject | undefined }>({
  kubernetes,
  ...request
}: R): Omit<R, 'kubernetes'> & { readonly kubernetes?: KubernetesObject } {
  if (!kubernetes) return request
  return { ...request, kubernetes: kubernetesObjectCodec.read(kubernetes, 'kubernetes') }
}
