/**
 * Creates, moves and checks DRBD metadata. It is recreated only for a replica without data, or one
 * whose data is given up: without its history, DRBD could mistake old data for new or new for old.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { DrbdContext, ResourceContext } from './context.ts'
import { matchesLastKnownSize } from './known-size.ts'
import { dataBytes } from './metadata-size.ts'
import { newDiskFields } from './sync-source.ts'
import { peerSlots } from './versions.ts'

const FORMATS = { Full: 'v09', TwoReplicas: 'v08' } as const
/** DRBD's current UUID of a replica without data. */
const JUST_CREATED_UUID = '0000000000000004'

/**
 * Creates the DRBD metadata of a new replica, and records that it exists. For a replica that was
 * already in use (`provisioned`), only checks the metadata, and throws DATA_LOSS if it is missing.
 */
export async function makeMetadata(resource: ResourceContext): Promise<void> {
  const { config } = resource
  const disk = config.disk as string
  await checkSize(resource, disk)

  if (config.provisioned) {
    // While the disk is attached, the kernel has exclusive access to the metadata.
    if (!isAttached(resource)) await checkMetadata(resource)
  } else {
    // A disk that is not blank may hold metadata copied from a source volume. Remove that first, or
    // DRBD would take the disk for an old replica of that volume.
    const isBlank = config.blankBytes !== undefined
    if (!isBlank) await wipeMetadata(resource, disk)

    // A disk that was restored from a snapshot also has old metadata where that snapshot ended.
    if (config.snapshotBytes !== undefined) await zeroMetadata(resource, disk, config.snapshotBytes)

    await createMetadata(resource, disk)
  }

  resource.hasSeenMetadata = true

  // Only metadata created here is recorded as new, which lets `restartInitialSync` reset it.
  const fields = config.provisioned ? {} : newDiskFields(resource.kernel())
  await resource.remember({ hasMetadata: true, ...fields })
}

/** Recreates the metadata of a detached replica, so that it needs a full resync. */
export async function resetMetadata(resource: ResourceContext): Promise<void> {
  const { context, config, signal } = resource
  const disk = config.disk as string
  const { kind } = context.profile
  const deviceArgs = [String(config.minor), FORMATS[kind], disk, 'internal']

  // Mark the replica as empty before `create-md` clears the bitmap. A crash could otherwise leave
  // the old UUID with a cleared bitmap, and the next resync would skip blocks. DRBD 9 needs a
  // peer's node ID, but any peer will do: the current UUID is the same for all.
  const peerId = String(config.replication.peers[0]!.nodeId)
  const peerArgs = kind === 'Full' ? ['--node-id', peerId] : []
  const args = [...peerArgs, ...deviceArgs, 'set-gi', JUST_CREATED_UUID]
  if ((await context.tools.meta(args, { signal })) === undefined) {
    throw new KeelsonError('FAILED_PRECONDITION', `cannot reset the DRBD metadata on ${disk}`)
  }

  await createMetadata(resource, disk)
}

/** Runs `drbdmeta create-md` on the disk. Only DRBD 9 (`Full`) takes a number of peer slots. */
async function createMetadata(
  { context, config, signal }: ResourceContext,
  disk: string,
): Promise<void> {
  const { kind } = context.profile
  const slots = kind === 'Full' ? [String(peerSlots(kind))] : []
  const args = [String(config.minor), FORMATS[kind], disk, 'internal', 'create-md', ...slots]
  if ((await context.tools.meta(args, { signal })) === undefined) {
    throw new KeelsonError('FAILED_PRECONDITION', `cannot create DRBD metadata on ${disk}`)
  }
}

/** Erases any DRBD 8.4 or DRBD 9 metadata at the end of the disk. */
async function wipeMetadata(
  { context, config, signal }: ResourceContext,
  disk: string,
): Promise<void> {
  const minor = String(config.minor)
  for (const format of ['v08', 'v09'] as const) {
    if (await hasMetadata(context, config.minor, disk, format, signal)) {
      await context.tools.meta([minor, format, disk, 'internal', 'wipe-md'], { signal })
    }
  }
}

/**
 * Zeroes the DRBD metadata that was copied from a snapshot onto a larger disk. That metadata ends
 * at `snapshotBytes`, inside the new volume's data area. It differs between nodes, so the replicas
 * would otherwise not be identical.
 */
async function zeroMetadata(
  { context: { runner }, signal }: ResourceContext,
  disk: string,
  snapshotBytes: number,
): Promise<void> {
  // Probe only the snapshot's range. blkid classes DRBD as "raid", and exits with 2 for no match.
  const probeRange = ['--offset', '0', '--size', String(snapshotBytes)]
  const args = ['--probe', '--usages', 'raid', ...probeRange, '--output', 'export', disk]
  const limits = { timeoutMs: 60_000, signal }
  const probe = await runner.run({ file: 'blkid', args, acceptExitCodes: [0, 2], ...limits })
  if (!/^TYPE=drbd$/m.test(probe.stdout)) return

  const format = /^VERSION=(v0[89])$/m.exec(probe.stdout)?.[1]
  if (format === undefined) return

  // The metadata starts where the snapshot's data ends, which depends on the DRBD version.
  const drbdKind = format === 'v09' ? 'Full' : 'TwoReplicas'
  const metadataStart = dataBytes(drbdKind, snapshotBytes)
  const metadataBytes = snapshotBytes - metadataStart
  const range = ['--offset', String(metadataStart), '--length', String(metadataBytes)]
  await runner.run({ file: 'blkdiscard', args: ['--zeroout', ...range, disk], ...limits })
}

/**
 * Moves DRBD's internal metadata to the new end of a backing disk that grew while detached. Call
 * this before attaching, because DRBD looks for the metadata only at the end. Does nothing if the
 * disk still has the size that DRBD last recorded, and does not check that metadata exists.
 */
export async function relocateMetadata({
  context,
  config,
  signal,
}: ResourceContext): Promise<void> {
  if (await matchesLastKnownSize(config.minor, config.disk as string)) return

  const deviceArgs = [FORMATS[context.profile.kind], config.disk as string, 'internal']
  await context.tools.meta([String(config.minor), ...deviceArgs, 'check-resize'], { signal })
}

/**
 * Checks that the disk of a previously used replica still has its DRBD metadata. Throws DATA_LOSS
 * if it has none, and FAILED_PRECONDITION if the metadata is of another DRBD major version.
 */
export async function checkMetadata(resource: ResourceContext): Promise<void> {
  if (resource.hasSeenMetadata) return

  const { context, config, signal } = resource
  const disk = config.disk as string
  const format = FORMATS[context.profile.kind]

  await relocateMetadata(resource)
  resource.hasSeenMetadata = await hasMetadata(context, config.minor, disk, format, signal)
  if (resource.hasSeenMetadata) return

  const otherFormat = format === 'v09' ? 'v08' : 'v09'
  if (await hasMetadata(context, config.minor, disk, otherFormat, signal)) {
    throwFormatMismatch(resource, otherFormat)
  }

  throw new KeelsonError(
    'DATA_LOSS',
    `the replica of volume ${config.name} has lost its metadata, which is not recreated automatically`,
    { details: [`${disk} was in use before, but has no DRBD metadata now`] },
  )
}

/** Reports metadata of another DRBD major version than the installed one. No data is lost. */
function throwFormatMismatch({ context, config }: ResourceContext, format: 'v08' | 'v09'): never {
  const { moduleVersion } = context.profile.abilities
  const formerVersion = format === 'v08' ? '8.4' : '9'
  const convertCommand = `drbdmeta ${config.minor} v09 ${config.disk} internal create-md 1`
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `the replica of volume ${config.name} has DRBD ${formerVersion} metadata, but this node runs ${moduleVersion}`,
    {
      details: [
        `its data is intact: reinstall the DRBD ${formerVersion} module`,
        ...(format === 'v08'
          ? [`or convert it, on each node of the volume: ${convertCommand}`]
          : []),
      ],
    },
  )
}

/** Whether the backing device is currently attached to DRBD. */
export function isAttached({ kernel }: ResourceContext): boolean {
  return ![undefined, 'Diskless'].includes(kernel()?.device?.disk)
}

/** Whether `drbdmeta` can read metadata of the given format from the disk. */
async function hasMetadata(
  { tools }: DrbdContext,
  minor: number,
  disk: string,
  format: 'v08' | 'v09',
  signal: AbortSignal | undefined,
): Promise<boolean> {
  // Test by reading the generation identifiers (`get-gi`). DRBD 9 needs a peer's node ID for that.
  const nodeIdArgs = format === 'v09' ? ['--node-id', '0'] : []
  const args = [...nodeIdArgs, String(minor), format, disk, 'internal', 'get-gi']
  return (await tools.meta(args, { signal })) !== undefined
}

/** Throws FAILED_PRECONDITION if the disk is too small for the volume plus DRBD's metadata. */
async function checkSize(
  { context, config, signal }: ResourceContext,
  disk: string,
): Promise<void> {
  const command = { file: 'blockdev', args: ['--getsize64', disk], timeoutMs: 10_000, signal }

  // The size of a newly created, blank disk is already known (`blankBytes`).
  const grossBytes = config.blankBytes ?? Number((await context.runner.run(command)).stdout)
  const usableBytes = dataBytes(context.profile.kind, grossBytes)
  if (usableBytes >= config.sizeBytes) return

  const problem = `${disk} has room for ${usableBytes} bytes of volume ${config.name}`
  throw new KeelsonError('FAILED_PRECONDITION', `${problem}, not for ${config.sizeBytes}`)
}
