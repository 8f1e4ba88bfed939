/**
 * Persists what the kernel does not know about each DRBD resource: its owner, and whether metadata
 * creation and the initial sync are done. Each record is a small file, durable before anything
 * relies on it.
 */
import { mkdir, readdir, readFile, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { syncDirectory, writeFileDurably } from '@keelson/shared/exec'
import type { ResourceMembership } from './driver.ts'
import type { QuorumSetting } from './quorum-setting.ts'

/** A peer in the applied configuration. */
export interface PeerRecord {
  readonly node: string
  readonly nodeId: number
  /** The addresses and ports of both ends of the connection. Records of 0.5.0 lack it. */
  readonly path?: string
}

/** The other primary of a live migration, as `lost-partner.ts` follows it. */
export interface Partner {
  readonly nodeId: number
  /** Node IDs of the other replicas that were connected beside it. */
  readonly thirdPeers: readonly number[]
  /** It can complete no further write. */
  readonly isOver: boolean
}

/** The persisted state of one DRBD resource. */
export interface ResourceRecord {
  /** Uid of the volume. */
  readonly uid: string
  readonly name: string
  readonly minor: number
  readonly sizeBytes: number
  /** The peers in the applied configuration. */
  readonly peers: readonly PeerRecord[]
  /** Fingerprint of the applied configuration; empty before the first, and while peers change. */
  readonly configHash: string
  /** The quorum setting that the kernel was last given; unset while that is unknown. */
  readonly quorum?: QuorumSetting | undefined
  /** DRBD will begin a data generation when this frozen primary resumes. */
  readonly isGenerationRequested?: boolean
  /** Its connections may forbid reading from the peers, as `resume-hold.ts` describes. */
  readonly isResumeHeld?: boolean
  /** It was an isolated primary, and its connections have not been renewed or restored since. */
  readonly wasIsolated?: boolean
  /** The agent may have promoted the resource for a step of its own, and must demote it again. */
  readonly isPreparing?: boolean
  /** Metadata was created on the backing device. From then on, missing metadata is data loss. */
  readonly hasMetadata: boolean
  /** How the metadata was last written from scratch; unset if it is older than this record. */
  readonly origin?: 'Created' | 'Reset'
  /** The disk has been UpToDate at some time, so it must never be treated as a blank replica. */
  readonly wasUpToDate: boolean
  /**
   * The node was to be Primary while its disk was Inconsistent, and has not been Primary on an
   * UpToDate disk since. Until then, it must be kept from stale peers as a diskless node is.
   */
  readonly lacksOwnData?: boolean
  /** Node IDs of the peers that may lack writes that a diskless primary sent to this node. */
  readonly unconfirmedTargets?: readonly number[]
  /** Node IDs of the peers that may differ from this node in blocks that DRBD has not marked. */
  readonly unmarkedPeers?: readonly number[]
  /** Kept until that node's last writes are on all replicas or on none. */
  readonly partner?: Partner | undefined
  /** The initial sync was skipped on DRBD 8.4, and the peers have not reconnected since. */
  readonly needsHandshake?: boolean
  /** The token of the last online verify that was started. */
  readonly verifyToken: string
  /** Split-brain changes were discarded as requested. Discarding again needs a new request. */
  readonly discarded: boolean
  /** How often the node has offered that discard after the peer had turned it away. */
  readonly discardOffers?: number
  /** When dual-primary mode expires, in epoch milliseconds; 0 if it is not allowed. */
  readonly twoPrimariesUntil: number
  /** Dual-primary mode is allowed, or was when the nodes were last connected. */
  readonly wasShared?: boolean
  /** The token of the last request to promote without quorum that was carried out. */
  readonly quorumOverride?: string | undefined
}

/** The peers to record once a desired state is applied. */
export function peerRecordsOf({ port, replication }: ResourceMembership): readonly PeerRecord[] {
  return replication.peers.map((peer) => ({
    node: peer.node,
    nodeId: peer.nodeId,
    path: `${replication.address} ${port} ${peer.address} ${peer.port}`,
  }))
}

/** The recorded peers whose connection a desired state ends: by removal, or by a new address. */
export function peersToCutOff(
  record: ResourceRecord | undefined,
  desired: ResourceMembership,
): readonly PeerRecord[] {
  const desiredPeers = peerRecordsOf(desired)
  const stays = ({ node, nodeId, path }: PeerRecord): boolean =>
    desiredPeers.some(
      (peer) => peer.node === node && peer.nodeId === nodeId && peer.path === (path ?? peer.path),
    )

  return record?.peers.filter((peer) => !stays(peer)) ?? []
}

/** This node's resource records. */
export interface RecordStore {
  get(uid: string): ResourceRecord | undefined
  all(): readonly ResourceRecord[]
  /** Resolves once the record is durable. */
  save(record: ResourceRecord): Promise<void>
  remove(uid: string): Promise<void>
}

const SUFFIX = '.record.json'

/**
 * Opens the store of DRBD resource records, one JSON file each in `directory`, which is created if
 * missing. Throws DATA_LOSS if a file is damaged.
 */
export async function openRecords(directory: string): Promise<RecordStore> {
  await mkdir(directory, { recursive: true, mode: 0o700 })
  const records = new Map<string, ResourceRecord>()
  for (const file of await readdir(directory)) {
    if (!file.endsWith(SUFFIX) || file.startsWith('.')) continue

    const record = await readRecord(join(directory, file))
    records.set(record.uid, record)
  }

  const pathOf = (uid: string) => join(directory, `${uid}${SUFFIX}`)
  return {
    get: (uid) => records.get(uid),
    all: () => [...records.values()],
    async save(record) {
      await writeFileDurably(pathOf(record.uid), `${JSON.stringify(record, null, 2)}\n`)
      records.set(record.uid, record)
    },
    async remove(uid) {
      if (!records.has(uid)) return

      await unlink(pathOf(uid))
      await syncDirectory(directory)
      records.delete(uid)
    },
  }
}

async function readRecord(path: string): Promise<ResourceRecord> {
  try {
    const record = JSON.parse(await readFile(path, 'utf8')) as ResourceRecord
    if (typeof record.uid === 'string' && typeof record.hasMetadata === 'boolean') return record
  } catch (cause) {
    throw new KeelsonError('DATA_LOSS', `${path} cannot be read`, { cause })
  }

  throw new KeelsonError('DATA_LOSS', `${path} is not a valid DRBD device record`)
}
