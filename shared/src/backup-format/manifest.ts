/**
 * Defines and parses the manifest that describes one backup's disks and their qcow2 files. It is
 * written last, so a backup without one is partial.
 */
import * as v from 'valibot'
import { KeelsonError } from '../errors/index.ts'

/** The version that this release writes. Every later release must read it. */
export const MANIFEST_VERSION = 1

/** A chain of this many layers is followed by a full layer. */
export const MAX_LAYERS = 30

/** The UID of a backup. It appears in restic tags and file names. */
export const backupUid = v.pipe(v.string(), v.regex(/^[\w-]{1,64}$/))

const hash = v.pipe(v.string(), v.regex(/^[\da-f]{64}$/))

function integer(min: number): v.GenericSchema<number> {
  return v.pipe(v.number(), v.safeInteger(), v.minValue(min))
}

const layer = v.object({
  /** The restic snapshot that holds the layer. */
  id: hash,
  /** Length and checksum of the qcow2 file. */
  lengthBytes: integer(1),
  sha256: hash,
})

/** A full layer, followed by the incremental ones in order. */
export const layerChain = v.pipe(v.array(layer), v.minLength(1, 'is empty'), v.readonly())

const disk = v.object({ name: v.string(), sizeBytes: integer(1), layers: layerChain })

/** The schema of a manifest. */
export const backupManifest = v.object({
  version: v.literal(MANIFEST_VERSION),
  uid: backupUid,
  /** IDs of the backup and of its volume or VM, such as "shop/web". */
  name: v.string(),
  source: v.string(),
  /** Epoch milliseconds. */
  createdAt: integer(0),
  disks: v.pipe(v.array(disk), v.readonly()),
  /** What the coordinator needs to recreate the source. Nodes do not interpret it. */
  record: v.record(v.string(), v.unknown()),
})

/** One qcow2 file in a repository. */
export type BackupLayer = Readonly<v.InferOutput<typeof layer>>

/** One volume in a manifest. */
export type ManifestDisk = Readonly<v.InferOutput<typeof disk>>

/** A complete backup. */
export type BackupManifest = Readonly<v.InferOutput<typeof backupManifest>>

/** Throws FAILED_PRECONDITION for a newer version, and DATA_LOSS for anything else unreadable. */
export function parseManifest(json: string): BackupManifest {
  const parsed = v.safeParse(v.pipe(v.string(), v.parseJson()), json).output
  if (v.is(v.object({ version: integer(MANIFEST_VERSION + 1) }), parsed)) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `the backup's manifest has version ${parsed.version}; upgrade Keelson to read it`,
    )
  }

  const result = v.safeParse(backupManifest, parsed)
  if (result.success) return result.output

  const field = v.getDotPath(result.issues[0]) ?? 'content'
  throw new KeelsonError('DATA_LOSS', `the backup's manifest is damaged: invalid ${field}`)
}
