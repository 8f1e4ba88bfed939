/** Validates the fields and volume capabilities of CSI requests. */
import {
  VolumeCapability_AccessMode_Mode as Mode,
  type VolumeCapability,
} from '../csi-api/index.ts'
import { KeelsonError } from '../errors/index.ts'

/** Longest name or id that CSI allows. */
const MAXIMUM_BYTES = 128

/** A field that has to be there; raises INVALID_ARGUMENT. */
export function required(what: string, text: string): string {
  if (text === '') throw new KeelsonError('INVALID_ARGUMENT', `${what} is missing`)
  return text
}

/** A name or id; raises INVALID_ARGUMENT. */
export function requiredName(what: string, text: string): string {
  const bytes = Buffer.byteLength(required(what, text))
  if (bytes <= MAXIMUM_BYTES) return text

  const problem = `${what} has ${bytes} bytes, at most ${MAXIMUM_BYTES} are allowed`
  throw new KeelsonError('INVALID_ARGUMENT', problem)
}

/** How a volume is to be used. */
export type CsiVolumeAccess =
  | { readonly as: 'Device' }
  | { readonly as: 'Directory'; readonly filesystem: string; readonly options: readonly string[] }

/** Reads one way to use a volume; INVALID_ARGUMENT if there is none, or it is not possible. */
export function parseVolumeCapability(capability: VolumeCapability | undefined): CsiVolumeAccess {
  const { accessMode, accessType } = capability ?? {}
  if (!accessType || !accessMode) {
    throw new KeelsonError('INVALID_ARGUMENT', 'the volume capability is missing')
  }

  const problem = findCapabilityProblem(capability!)
  if (problem !== undefined) throw new KeelsonError('INVALID_ARGUMENT', problem)
  if (accessType.$case === 'block') return { as: 'Device' }

  const { fsType, mountFlags } = accessType.value
  return { as: 'Directory', filesystem: fsType, options: mountFlags }
}

const FILESYSTEMS = ['', 'ext4', 'xfs']

/**
 * Whether a second node may attach the volume during a live migration. Only block volumes qualify:
 * two writers would corrupt a file system.
 */
export function allowsDualAttach({ accessMode, accessType }: VolumeCapability): boolean {
  return accessMode?.mode === Mode.MULTI_NODE_MULTI_WRITER && accessType?.$case === 'block'
}

/** Why a volume cannot be used in that way; undefined if it can. */
export function findCapabilityProblem({
  accessMode,
  accessType,
}: VolumeCapability): string | undefined {
  const mode = accessMode?.mode ?? Mode.UNKNOWN
  const isAlone = mode === Mode.SINGLE_NODE_WRITER || mode === Mode.SINGLE_NODE_READER_ONLY
  if (!isAlone && !allowsDualAttach({ accessMode, accessType })) {
    return 'a file system can be used on one node at a time: ask for ReadWriteOnce'
  }

  const filesystem = accessType?.$case === 'mount' ? accessType.value.fsType : ''
  if (FILESYSTEMS.includes(filesystem)) return undefined
  return `file system "${filesystem}" is not one of ext4, xfs`
}
