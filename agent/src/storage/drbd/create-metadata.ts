/**
 * Creates, moves and checks DRBD metadata. It is never recreated for a replica that has had data:
 * without its history, DRBD could mistake old data for new or new for old.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { DrbdContext, ResourceContext } from './context.ts'
import { matchesLastKnownSize } from './known-size.ts'
import { dataBytes } from './metadata-size.ts'
import { peerSlots } from './versions.ts'

const FORMATS = { Full: 'v09', TwoReplicas: 'v08' } as const
/** DRBD's current UUID of a replica without data. */
const JUST_CREATED_UUID = '0000000000000004'

/**
 * Creates a new replica's metadata. Metadata copied from a source volume is wiped, because DRBD
 * would see an old replica of that volume. Throws DATA_LOSS if the replica is recorded as existing
 * but its metadata is missing.
 */
export async function makeMetadata(subject: ResourceContext): Promise<void> {
  const { config } = subject
  const disk = config.disk as string
  await checkSize(subject, disk)

  if (config.provisioned) {
    // While the disk is attached, the kernel has exclusive access to the metadata.
    if (!isAttached(subject)) await checkMetadata(subject)
  } else {
    if (config.blankBytes === undefined) await wipeMetadata(subject, disk)
    if (config.snapshotBytes !== undefined) await zeroMetadata(subject, disk, config.snapshotBytes)

    await createMetadata(subject, disk)
  }

  subject.hasSeenMetadata = true
  await subject.remember({ hasMetadata: true, ...(!config.provisioned && { origin: 'Created' }) })
}

/** Recreates the metadata of a detached DRBD 9 replica that has never been up to date. */
export async function resetMetadata(subject: ResourceContext): Promise<void> {
  const { context, config, signal } = subject
  const disk = config.disk as string
  const place = [String(config.minor), FORMATS.Full, disk, 'internal']

  // The UUID goes first: after a crash, the old one with a cleared bitmap would skip blocks.
  const peerId = String(config.replication.peers[0]!.nodeId)
  const args = ['--node-id', peerId, ...place, 'set-gi', JUST_CREATED_UUID]
  if ((await context.tools.meta(args, { signal })) === undefined) {
    throw new KeelsonError('FAILED_PRECONDITION', `cannot reset the DRBD metadata on ${disk}`)
  }

  await createMetadata(subject, disk)
}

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
 * A disk larger than its source snapshot has the source replica's metadata inside its data area.
 * That metadata differs between nodes, but all replicas must read the same.
 */
async function zeroMetadata(
  { context: { runner }, signal }: ResourceContext,
  disk: string,
  snapshotBytes: number,
): Promise<void> {
  const place = ['--offset', '0', '--size', String(snapshotBytes)]
  const args = ['--probe', '--usages', 'raid', ...place, '--output', 'export', disk]
  const limits = { timeoutMs: 60_000, signal }
  const found = await runner.run({ file: 'blkid', args, acceptExitCodes: [0, 2], ...limits })
  const [, format] = /^TYPE=drbd$/m.test(found.stdout)
    ? (/^VERSION=(v0[89])$/m.exec(found.stdout) ?? [])
    : []
  if (format === undefined) return

  const start = dataBytes(format === 'v09' ? 'Full' : 'TwoReplicas', snapshotBytes)
  const range = ['--offset', String(start), '--length', String(snapshotBytes - start)]
  await runner.run({ file: 'blkdiscard', args: ['--zeroout', ...range, disk], ...limits })
}

/**
 * Before the kernel gets the disk: moves the metadata to the end of one that grew without DRBD.
 * The tool knows the size of before by itself. Whether there is metadata at all shows afterwards.
 */
export async function relocateMetadata({
  context,
  config,
  signal,
}: ResourceContext): Promise<void> {
  if (await matchesLastKnownSize(config.minor, config.disk as string)) return

  const place = [FORMATS[context.profile.kind], config.disk as string, 'internal']
  await context.tools.meta([String(config.minor), ...place, 'check-resize'], { signal })
}

/** Raises DATA_LOSS unless the disk of a known replica has its metadata. */
export async function checkMetadata(subject: ResourceContext): Promise<void> {
  if (subject.hasSeenMetadata) return

  const { context, config, signal } = subject
  const disk = config.disk as string
  const format = FORMATS[context.profile.kind]
  await relocateMetadata(subject)
  subject.hasSeenMetadata = await hasMetadata(context, config.minor, disk, format, signal)
  if (subject.hasSeenMetadata) return

  const other = format === 'v09' ? 'v08' : 'v09'
  if (await hasMetadata(context, config.minor, disk, other, signal)) refuseFormat(subject, other)
  throw new KeelsonError(
    'DATA_LOSS',
    `the replica of volume ${config.name} has lost its metadata, which is not recreated automatically`,
    { details: [`${disk} was in use before, but has no DRBD metadata now`] },
  )
}

/** Nothing is lost: another DRBD was installed since the replica was last in use. */
function refuseFormat({ context, config }: ResourceContext, format: 'v08' | 'v09'): never {
  const { moduleVersion } = context.profile.abilities
  const former = format === 'v08' ? '8.4' : '9'
  const convert = `drbdmeta ${config.minor} v09 ${config.disk} internal create-md 1`
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `the replica of volume ${config.name} has DRBD ${former} metadata, but this node runs ${moduleVersion}`,
    {
      details: [
        `its data is intact: reinstall the DRBD ${former} module`,
        ...(format === 'v08' ? [`or convert it, on each node of the volume: ${convert}`] : []),
      ],
    },
  )
}

/** Whether the kernel has the backing device at the moment. */
export function isAttached({ kernel }: ResourceContext): boolean {
  return ![undefined, 'Diskless'].includes(kernel()?.device?.disk)
}

async function hasMetadata(
  { tools }: DrbdContext,
  minor: number,
  disk: string,
  format: 'v08' | 'v09',
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const node = format === 'v09' ? ['--node-id', '0'] : []
  const args = [...node, String(minor), format, disk, 'internal', 'get-gi']
  return (await tools.meta(args, { signal })) !== undefined
}

async function checkSize(
  { context, config, signal }: ResourceContext,
  disk: string,
): Promise<void> {
  const command = { file: 'blockdev', args: ['--getsize64', disk], timeoutMs: 10_000, signal }
  const grossBytes = config.blankBytes ?? Number((await context.runner.run(command)).stdout)
  const room = dataBytes(context.profile.kind, grossBytes)
  if (room >= config.sizeBytes) return

  const problem = `${disk} has room for ${room} bytes of volume ${config.name}`
  throw new KeelsonError('FAILED_PRECONDITION', `${problem}, not for ${config.sizeBytes}`)
}
