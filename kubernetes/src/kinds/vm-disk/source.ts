/** Resolves a VMDisk's initial content: empty, a Keelson clone or a CDI import. */
import type { Volume } from '@keelson/shared/api'
import { flatName } from '@keelson/shared/model'
import { claimOf, tenantOf } from '../../cluster/index.ts'
import { type ClaimLookup, handleOf } from '../persistent-volume/index.ts'
import { DISK_PREFIX, type VmDisk } from './definition.ts'

/** Namespace with the images of the cluster, and how their claims may begin, as in Cozystack. */
export const IMAGE_NAMESPACE = 'cozy-public'
const IMAGE_PREFIXES = ['vm-default-images-', 'vm-image-', DISK_PREFIX]
/** Names the namespace that may copy a volume without a tenant. */
const NAMESPACE_LABEL = 'keelson.io/namespace'

/** How a disk gets its data. */
export type ResolvedDiskSource =
  | { readonly as: 'Blank' }
  /** A volume of Keelson is copied; `claim` is "namespace/name". */
  | { readonly as: 'Copy'; readonly volume: Volume; readonly claim?: string }
  /** CDI fills it; `with` is the source of a DataVolume. */
  | { readonly as: 'Fill'; readonly with: object; readonly claim?: string }
  /** What it is to be copied from is not there. */
  | { readonly as: 'Missing'; readonly message: string }

/** Finds out how a disk gets its data from what there is. */
export function resolveDiskSource(
  { metadata, spec }: VmDisk,
  known: ClaimLookup,
): ResolvedDiskSource {
  const { disk, http, image, upload, volume } = spec.source ?? {}
  if (http) return { as: 'Fill', with: { http: { url: http.url } } }
  if (upload) return { as: 'Fill', with: { upload: {} } }
  if (volume) return copyOfVolume(volume.name, metadata.namespace ?? '', known)

  if (disk) {
    const message = `waiting for source disk "${disk.name}"`
    return copyOf([`${metadata.namespace}/${DISK_PREFIX}${disk.name}`], known, message)
  }

  if (!image) return { as: 'Blank' }

  const keys = IMAGE_PREFIXES.map((prefix) => `${IMAGE_NAMESPACE}/${prefix}${image.name}`)
  return copyOf(keys, known, `there is no image "${image.name}": ${imagesIn(known)}`)
}

function copyOf(keys: readonly string[], known: ClaimLookup, message: string): ResolvedDiskSource {
  const key = keys.find((one) => known.claims.get(one)?.spec.volumeName)
  if (key === undefined) return { as: 'Missing', message }

  const object = known.persistentVolumes.get(known.claims.get(key)!.spec.volumeName!)
  const volume = known.volumes.get(handleOf(object) ?? '')
  if (volume) return { as: 'Copy', volume, claim: key }

  const [namespace, name] = key.split('/')
  return { as: 'Fill', with: { pvc: { namespace, name } }, claim: key }
}

/** A claimed volume may hold an app's data, which the tenant's roles do not let it read. */
function copyOfVolume(name: string, namespace: string, known: ClaimLookup): ResolvedDiskSource {
  const tenant = tenantOf(namespace)
  const isOffered = ({ meta }: Volume): boolean =>
    (meta!.tenant ?? '') === tenant &&
    (tenant !== '' || meta!.labels[NAMESPACE_LABEL] === namespace)

  const volume = [...(tenant ? [flatName(`${tenant}/${name}`)] : []), name]
    .map((one) => known.volumes.get(one))
    .find((one) => one && isOffered(one))
  if (!volume) {
    const scope = tenant ? `of tenant ${tenant}` : `with the label ${NAMESPACE_LABEL}=${namespace}`
    return { as: 'Missing', message: `waiting for volume "${name}" ${scope}` }
  }

  const handles = [...known.persistentVolumes.values()].map(handleOf)
  if (!claimOf(volume) && !handles.includes(volume.meta!.name)) return { as: 'Copy', volume }
  return {
    as: 'Missing',
    message: `volume "${name}" has a PersistentVolume; copy a VMDisk with source.disk`,
  }
}

function imagesIn({ claims }: ClaimLookup): string {
  const names = [...claims.keys()].flatMap((key) => {
    const prefix = IMAGE_PREFIXES.find((one) => key.startsWith(`${IMAGE_NAMESPACE}/${one}`))
    return prefix ? key.slice(IMAGE_NAMESPACE.length + 1 + prefix.length) : []
  })

  return names.length > 0
    ? `there are ${[...new Set(names)].sort().join(', ')}`
    : `namespace ${IMAGE_NAMESPACE} has none; create a VMDisk with that name there`
}
