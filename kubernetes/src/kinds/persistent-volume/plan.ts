/**
 * Saves a PersistentVolume's settings in its Keelson volume's labels, so that it can be recreated
 * if the API server loses it, as after restoring an old backup.
 */
import type { Volume } from '@keelson/shared/api'
import { DRIVER, NODE_SEGMENT } from '@keelson/shared/csi'
import { checkLabels } from '@keelson/shared/model'
import {
  CLAIM_NAME,
  CLAIM_NAMESPACE,
  claimOf,
  isReplicated,
  reachLabelsOfVolume,
} from '../../cluster/index.ts'
import type { Claim, PersistentVolume } from './objects.ts'

const CLASS = 'csi.keelson.io/storage-class'
const MODE = 'csi.keelson.io/volume-mode'
const FILESYSTEM = 'csi.keelson.io/filesystem'

/** A claim that a volume is made for, and how the volume is used. */
export interface ClaimUse {
  readonly namespace: string
  readonly name: string
  readonly storageClass: string
  readonly volumeMode: 'Block' | 'Filesystem'
}

/** Labels with which a volume gets its object as soon as the claim names the volume. */
export function labelsOfClaimed({ name, namespace, storageClass, volumeMode }: ClaimUse) {
  return {
    [CLAIM_NAMESPACE]: namespace,
    [CLAIM_NAME]: name,
    [MODE]: volumeMode,
    ...(storageClass && { [CLASS]: storageClass }),
  }
}

/** Labels to change. */
export interface LabelChange {
  readonly setLabels: Record<string, string>
  readonly removeLabels: string[]
}

/** Which labels have to change until they say what the object does; undefined if none. */
export function labelChange(volume: Volume, object: PersistentVolume): LabelChange | undefined {
  const { claimRef, csi, storageClassName, volumeMode } = object.spec
  // Who deletes the object and keeps the volume wants to have it for something else.
  const isLeft = object.metadata.deletionTimestamp !== undefined || claimRef === undefined
  const wanted: Readonly<Record<string, string | undefined>> = isLeft
    ? { [CLAIM_NAMESPACE]: undefined, [CLAIM_NAME]: undefined }
    : {
        [CLAIM_NAMESPACE]: claimRef.namespace,
        [CLAIM_NAME]: claimRef.name,
        [CLASS]: storageClassName,
        [FILESYSTEM]: csi?.fsType,
        [MODE]: volumeMode,
      }

  const there = volume.meta!.labels
  const changed = Object.entries(wanted).filter(
    ([label, value]) => there[label] !== (value || undefined) && isLabel(label, value),
  )
  if (changed.length === 0) return undefined
  return {
    setLabels: Object.fromEntries(
      changed.flatMap(([label, value]) => (value ? [[label, value]] : [])),
    ),
    removeLabels: changed.flatMap(([label, value]) => (value ? [] : [label])),
  }
}

/** Names of Kubernetes may be longer than a label. */
function isLabel(label: string, value: string | undefined): boolean {
  try {
    checkLabels({ [label]: value ?? '' })
    return true
  } catch {
    return false
  }
}

/** Selects the nodes that can attach the volume. */
export function nodeAffinityOf(volume: Volume): object {
  const nodes = volume.status!.replicas.map(({ node }) => node)
  const places = isReplicated(volume)
    ? reachLabelsOfVolume(volume).map((key) => ({ key, operator: 'In', values: ['true'] }))
    : [{ key: NODE_SEGMENT, operator: 'In', values: nodes }]

  return { required: { nodeSelectorTerms: places.map((one) => ({ matchExpressions: [one] })) } }
}

/** A provisioner that is at work makes the object within this time. */
const PROVISIONING_MS = 120_000

/**
 * The PersistentVolume for a volume that has none, or the milliseconds to wait before deciding. It
 * is bound to the volume's original claim, so that no other claim gets the data, and the volume is
 * retained when that claim is deleted. Undefined if the volume never had a claim.
 */
export function planMissingPersistentVolume(
  volume: Volume,
  claim: Claim | undefined,
  now: number,
): PersistentVolume | number | undefined {
  const [namespace, name] = claimOf(volume)?.split('/') ?? []
  const { createdAt, deletionRequestedAt, labels, name: handle } = volume.meta!
  if (!namespace || !name || deletionRequestedAt) return undefined

  // The provisioner that created the volume for this claim is about to create the object.
  const isBeingMade = !claim?.spec.volumeName && (!claim || handle === `pvc-${claim.metadata.uid}`)
  const earlyMs = (createdAt?.getTime() ?? 0) + PROVISIONING_MS - now
  if (isBeingMade && earlyMs > 0) return earlyMs

  const isBound = claim?.spec.volumeName === handle
  return persistentVolumeFor(volume, {
    claimRef: { namespace, name, ...(isBound && { uid: claim.metadata.uid! }) },
    filesystem: labels[FILESYSTEM],
    storageClass: labels[CLASS] ?? '',
    volumeMode: labels[MODE],
  })
}

/** How a volume is to be used. */
interface VolumeUse {
  readonly claimRef: NonNullable<PersistentVolume['spec']['claimRef']>
  readonly filesystem: string | undefined
  readonly storageClass: string
  readonly volumeMode?: string | undefined
}

/** The PersistentVolume of an existing volume. It retains the volume. */
export function persistentVolumeFor(
  volume: Volume,
  { claimRef, filesystem, storageClass, volumeMode = 'Filesystem' }: VolumeUse,
): PersistentVolume {
  const handle = volume.meta!.name
  return {
    metadata: {
      name: handle,
      annotations: { 'pv.kubernetes.io/provisioned-by': DRIVER },
    },
    spec: {
      // A block device may be shared during a live migration, and its claim may have requested
      // that.
      accessModes: ['ReadWriteOnce', ...(volumeMode === 'Block' ? ['ReadWriteMany'] : [])],
      // Sizes are whole blocks; a plain number would be shown as one.
      capacity: { storage: `${volume.spec!.sizeBytes / 1_024n}Ki` },
      claimRef,
      csi: { driver: DRIVER, volumeHandle: handle, ...(filesystem && { fsType: filesystem }) },
      persistentVolumeReclaimPolicy: 'Retain',
      storageClassName: storageClass,
      volumeMode,
      nodeAffinity: nodeAffinityOf(volume),
    },
  }
}
