/**
 * Checks that Keelson's Kubernetes controllers have set up the default StorageClass, Tenant API and
 * root tenant after a platform bundle is installed.
 */
import type { KubeObject } from '@keelson/shared/bundles'
import { type Kubectl, servesKinds } from '../../kubectl/index.ts'

const TENANTS = 'tenants.apps.cozystack.io'
const DEFAULT_FLAGS =
  'jsonpath={.items[*].metadata.annotations.storageclass\\.kubernetes\\.io/is-default-class}'

/** The first object that is still missing, or undefined when the platform can be used. */
export async function missingFromPlatform(kubectl: Kubectl): Promise<string | undefined> {
  const get = async (...args: readonly string[]): Promise<KubeObject | undefined> => {
    const text = await kubectl.run('get', ...args, '--ignore-not-found', '--output', 'json')
    return text === '' ? undefined : JSON.parse(text)
  }

  const settings = await get('configmap', 'keelson-apps', '--namespace', 'keelson-csi')
  const { defaultStorageClass, rootHost } = settings?.data ?? {}
  // Other classes appear only after the administrator creates them in Keelson.
  if (['local', 'replicated'].includes(defaultStorageClass)) {
    const flags = await kubectl.run('get', 'storageclasses', '--output', DEFAULT_FLAGS)
    if (!flags.includes('true')) return 'a default StorageClass'
  }

  // The layer leaves tenants alone while Cozystack serves their API.
  if ((await get('apiservice', 'v1alpha1.apps.cozystack.io'))?.spec.service) return undefined

  if (!(await servesKinds(kubectl, [TENANTS]))) return 'the Tenant API'

  const root = await get(TENANTS, 'root', '--namespace', 'tenant-root')
  if (!root?.status) return 'the root tenant'
  return rootHost && !root.status.host ? "the root tenant's domain" : undefined
}
