/** Resolves a VMDisk's initial content: empty, a Keelson clone or a CDI import. */
import type { Volume } from '@keelson/shared/api'
import { type ClaimLookup, handleOf } from '../persistent-volume/index.ts'
import { DISK_PREFIX, type VmDisk } from './definition.ts'

/** Namespace with the images of the cluster, and how their claims may begin, as in Cozystack. */
export const IMAGE_NAMESPACE = 'cozy-public'
const IMAGE_PREFIXES = ['vm-default-images-', 'vm-image-', DISK_PREFIX]

/** How a disk gets its data. */
export type ResolvedDiskSource =
  | { readonly as: 'Blank' }
  /** A volume of Keelson is copied; `claim` is "namespace/name". */
  | { readonly as: 'Copy'; readonly volume: Volume; readonly claim: string }
  /** CDI fills it; `with` is the source of a DataVolume. */
  | { readonly as: 'Fill'; readonly with: object; readonly claim?: string }
  /** What it is to be copied from is not there. */
  | { readonly as: 'Missing'; readonly message: string }

/** Finds out how a disk gets its data from what there is. */
export function resolveDiskSource(
  { metadata, spec }: VmDisk,
  known: ClaimLookup,
): ResolvedDiskSource {
  const { disk, http, image, upload } = spec.source ?? {}
  if (http) return { as: 'Fill', with: { http: { url: http.url } } }
  if (upload) return { as: 'Fill', with: { upload: {} } }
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

function imagesIn({ claims }: ClaimLookup): string {
  const names = [...claims.keys()].flatMap((key) => {
    const prefix = IMAGE_PREFIXES.find((one) => key.startsWith(`${IMAGE_NAMESPACE}/${one}`))
    return prefix ? key.slice(IMAGE_NAMESPACE.length + 1 + prefix.length) : []
  })
  return names.length > 0
    ? `there are ${[...new Set(names)].sort().join(', ')}`
    : `namespace ${IMAGE_NAMESPACE} has none; create a VMDisk with that name there`
}
