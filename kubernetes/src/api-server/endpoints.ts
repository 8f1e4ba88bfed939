/** Reads the addresses that the API servers advertise. */
import type { ApiServer } from './api-server.ts'
import type { KubeObject, ObjectKind } from './objects.ts'

const ENDPOINT_SLICES: ObjectKind = {
  apiVersion: 'discovery.k8s.io/v1',
  kind: 'EndpointSlice',
  plural: 'endpointslices',
  namespaced: true,
}

interface EndpointSlice extends KubeObject {
  readonly endpoints?: readonly { readonly addresses: readonly string[] }[] | null
  readonly ports?: readonly { readonly port: number }[] | null
}

/** An API server stays in the list only while it renews a lease in etcd. */
export async function readApiEndpoints(
  api: ApiServer,
): Promise<{ readonly addresses: readonly string[]; readonly port: number | undefined }> {
  const slice = await api.get<EndpointSlice>(ENDPOINT_SLICES, 'default/kubernetes')
  return {
    addresses: slice?.endpoints?.flatMap(({ addresses }) => addresses) ?? [],
    port: slice?.ports?.[0]?.port,
  }
}
