/**
 * Builds and parses the file names of a file pool's volumes, snapshots and trash. The name holds
 * all metadata, so each change is one atomic rename and no second record can disagree after a
 * crash.
 *
 *     volumes/<name>.<uid>.img
 *     snapshots/<name>.<uid>.<volume uid>.<reflink|copy>.img
 *     trash/<epoch ms of removal>.<volume|snapshot>.<the name it had>
 *
 * Names and uids are DNS labels, hence without dots. Any other name is foreign and left alone.
 */
import type { SnapshotMethod } from '@keelson/shared/model'

/** The fields of a volume's file name. */
export interface VolumeName {
  readonly name: string
  readonly uid: string
}

/** The fields of a snapshot's file name. */
export interface SnapshotName {
  readonly name: string
  readonly uid: string
  readonly volumeUid: string
  readonly method: SnapshotMethod
}

/** The fields of a file name in the trash. */
export interface TrashName {
  readonly removedAt: number
  readonly kind: 'volume' | 'snapshot'
}

const VOLUME = /^([a-z0-9-]+)\.([a-z0-9-]+)\.img$/
const SNAPSHOT = /^([a-z0-9-]+)\.([a-z0-9-]+)\.([a-z0-9-]+)\.(reflink|copy)\.img$/
const TRASH = /^(\d+)\.(volume|snapshot)\.(.+)$/

export function volumeFileName(volume: VolumeName): string {
  return `${volume.name}.${volume.uid}.img`
}

/** Parses `<name>.<uid>.img`; undefined for any other file name. */
export function parseVolumeFileName(fileName: string): VolumeName | undefined {
  const [, name, uid] = VOLUME.exec(fileName) ?? []
  return name !== undefined && uid !== undefined ? { name, uid } : undefined
}

export function snapshotFileName(snapshot: SnapshotName): string {
  const { name, uid, volumeUid, method } = snapshot
  return `${name}.${uid}.${volumeUid}.${method.toLowerCase()}.img`
}

/** Parses `<name>.<uid>.<volume uid>.<reflink|copy>.img`; undefined for any other file name. */
export function parseSnapshotFileName(fileName: string): SnapshotName | undefined {
  const [, name, uid, volumeUid, method] = SNAPSHOT.exec(fileName) ?? []
  if (name === undefined || uid === undefined || volumeUid === undefined) return undefined
  return { name, uid, volumeUid, method: method === 'reflink' ? 'Reflink' : 'Copy' }
}

/** Name in the trash of a file that was called `fileName`. */
export function trashFileName(
  kind: TrashName['kind'],
  fileName: string,
  removedAt: number,
): string {
  return `${removedAt}.${kind}.${fileName}`
}

/**
 * Parses `<epoch ms of removal>.<volume|snapshot>.<original file name>`; undefined for any other
 * file name.
 */
export function parseTrashFileName(trashName: string): TrashName | undefined {
  const [, removedAt, kind, fileName = ''] = TRASH.exec(trashName) ?? []
  if (kind === 'volume' && parseVolumeFileName(fileName)) {
    return { kind, removedAt: Number(removedAt) }
  }

  if (kind === 'snapshot' && parseSnapshotFileName(fileName)) {
    return { kind, removedAt: Number(removedAt) }
  }

  return undefined
}
