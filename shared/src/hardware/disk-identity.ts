/**
 * Gives disks stable IDs, because kernel names change between boots. It prefers Keelson's label,
 * then serial number with model, then WWID, then physical location. All-zero or duplicate IDs,
 * which real firmware produces, are reported as a gap and skipped. Pure.
 */
import type { DiskIdentity, DiskTransport } from '../model/index.ts'
import { byName } from '../model/index.ts'
import { isPlaceholder } from './placeholder.ts'

/** The identifying attributes that a disk reports. */
export interface DiskIdentifiers {
  readonly kernelName: string
  /** The model as the kernel has it. */
  readonly kernelModel: string | undefined
  readonly serial: string | undefined
  readonly wwid: string | undefined
  readonly transport: DiskTransport | undefined
  readonly sizeBytes: number | undefined
  readonly namespaceId: number | undefined
}

/** A disk with the label read from its partitions, ready to be identified. */
export interface Candidate<M extends DiskIdentifiers = DiskIdentifiers> {
  readonly raw: M
  /** Our own label, without its prefix. */
  readonly label: string | undefined
  /** The place it is plugged in. */
  readonly place: string
}

/** One disk with all the paths to it. */
export interface IdentifiedDisk<M extends DiskIdentifiers = DiskIdentifiers> {
  readonly uid: string
  readonly identity: DiskIdentity
  /** Ids that hold; a refused one is absent. */
  readonly serial: string | undefined
  readonly wwid: string | undefined
  /** In order of kernel name; at least one. */
  readonly members: readonly Candidate<M>[]
}

/** GPT names of partitions that carry our label begin like this. */
export const LABEL_PREFIX = 'keelson-'

interface Known<M extends DiskIdentifiers> {
  readonly members: readonly Candidate<M>[]
  readonly label: string | undefined
  readonly serial: string | undefined
  readonly wwid: string | undefined
}

/** Identifies all disks of a node; `gap` gets the reason for every rejected ID. */
export function identifyDisks<M extends DiskIdentifiers>(
  candidates: readonly Candidate<M>[],
  gap: (path: string, reason: string) => void,
): readonly IdentifiedDisk<M>[] {
  const sound = candidates.map((candidate) => soundIds(candidate, gap))
  const disks = refuseDuplicates(joinPaths(sound), gap)
  return disks
    .map((disk) => ({ ...bestId(disk), ...disk }))
    .sort((a, b) => byName(nameOf(a), nameOf(b)))
}

function nameOf({ members }: { readonly members: readonly Candidate[] }): string {
  return members[0]?.raw.kernelName ?? ''
}

function soundIds<M extends DiskIdentifiers>(
  candidate: Candidate<M>,
  gap: (path: string, reason: string) => void,
): Known<M> {
  const { raw, label } = candidate
  const where = `disks[${raw.kernelName}]`
  let { serial, wwid } = raw
  if (serial !== undefined && isPlaceholder(serial)) {
    gap(`${where}.serial`, `"${serial}" is not a valid serial number`)
    serial = undefined
  }

  if (wwid !== undefined && isPlaceholder(wwid.replace(/^(naa|eui|uuid|t10)\./, ''))) {
    gap(`${where}.wwid`, `"${wwid}" is not a valid WWID`)
    wwid = undefined
  }

  return { members: [candidate], label, serial, wwid }
}

/** Devices with the same world-wide id, serial number and size are paths to one disk. */
function joinPaths<M extends DiskIdentifiers>(disks: readonly Known<M>[]): readonly Known<M>[] {
  const groups = new Map<string, Known<M>>()
  for (const disk of disks) {
    const { kernelName, sizeBytes, namespaceId } = disk.members[0]!.raw
    const key =
      disk.wwid === undefined
        ? kernelName
        : JSON.stringify([disk.wwid, disk.serial, sizeBytes, namespaceId])

    const before = groups.get(key)
    const members = [...(before?.members ?? []), ...disk.members]
    members.sort((a, b) => byName(a.raw.kernelName, b.raw.kernelName))
    groups.set(key, { ...disk, members, label: before?.label ?? disk.label })
  }

  return [...groups.values()]
}

type IdName = 'label' | 'serial' | 'wwid'

function refuseDuplicates<M extends DiskIdentifiers>(
  disks: readonly Known<M>[],
  gap: (path: string, reason: string) => void,
): readonly Known<M>[] {
  const ids: Record<IdName, (disk: Known<M>) => string | undefined> = {
    label: (disk) => disk.label,
    serial: serialId,
    wwid: (disk) => disk.wwid,
  }

  return disks.map((disk) => {
    const kept = { ...disk }
    for (const name of Object.keys(ids) as IdName[]) {
      const id = ids[name](disk)
      const others = disks.filter((other) => other !== disk && ids[name](other) === id)
      if (id === undefined || others.length === 0) continue

      const names = others.map(nameOf).sort(byName).slice(0, 4).join(', ')
      gap(`disks[${nameOf(disk)}].${name}`, `"${disk[name]}" is also on ${names}`)
      kept[name] = undefined
    }

    return kept
  })
}

/** Serial numbers are unique per model; an NVMe disk's namespaces share one. */
function serialId({ serial, members }: Known<DiskIdentifiers>): string | undefined {
  const raw = members[0]!.raw
  if (serial === undefined) return undefined

  const model = raw.kernelModel ?? raw.transport?.toLowerCase() ?? 'disk'
  const namespace = raw.namespaceId === undefined ? '' : `:ns${raw.namespaceId}`
  return `${model}:${serial}${namespace}`.replaceAll(' ', '_')
}

/** The kernel truncates a model name to this length, the size of the SCSI field. */
const KERNEL_MODEL_CHARACTERS = 16

/**
 * The uid of a disk that a RAID controller hides: the same that it has where the kernel shows it.
 * Undefined without a serial number.
 */
export function hiddenDiskUid(
  model: string | undefined,
  serial: string | undefined,
): string | undefined {
  if (serial === undefined || isPlaceholder(serial)) return undefined

  const kernelModel = model?.slice(0, KERNEL_MODEL_CHARACTERS).replace(/ +/g, ' ').trim()
  return `serial:${kernelModel || 'disk'}:${serial}`.replaceAll(' ', '_')
}

function bestId(disk: Known<DiskIdentifiers>): {
  readonly uid: string
  readonly identity: DiskIdentity
} {
  if (disk.label !== undefined) return { uid: `label:${disk.label}`, identity: 'LABEL' }

  const serial = serialId(disk)
  if (serial !== undefined) return { uid: `serial:${serial}`, identity: 'SERIAL' }

  if (disk.wwid !== undefined) {
    return { uid: `wwid:${disk.wwid.replaceAll(' ', '_')}`, identity: 'WWID' }
  }

  return { uid: `path:${disk.members[0]!.place}`, identity: 'PATH' }
}
