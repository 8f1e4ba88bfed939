/**
 * The interface of a driver module, which provides the real and the simulated driver for a resource
 * type such as VMs or bridges. `drivers/index.ts` lists the modules.
 */
import type { CommandRunner } from '@keelson/shared/exec'
import type { Peer } from '../ledger/index.ts'
import type { CreateDriver } from './driver.ts'

/** What drivers can use on a real node. */
export interface NodeDriverDeps {
  readonly node: string
  readonly isTalos?: boolean
  /** UUID of the cluster that sent the desired state; empty for none. */
  readonly clusterId: () => string
  /** Whether DRBD and overlay traffic must go through WireGuard. */
  readonly requiresEncryption: () => boolean
  /** The other nodes that the desired state names. */
  readonly peers: () => readonly Peer[]
  /** Root of the host's file system; "/" except in tests. */
  readonly sysroot: string
  /** "host:port" of the coordinators, including those learned since the start. */
  readonly servers: () => readonly string[]
  readonly runner: CommandRunner
  /** The agent's persistent state. */
  readonly dataDirectory: string
  /** Sockets and PID files of the OVN daemons. */
  readonly networksDirectory: string
  /** Sockets of the VM consoles. */
  readonly vmsDirectory: string
  /** Device links of the volumes. */
  readonly deviceDirectory: string
  readonly libvirtUri: string
  /** Reads a chunk of an uploaded image from the coordinator, and the size of the whole file. */
  readonly readUpload: (
    sha256: string,
    offsetBytes: number,
    signal: AbortSignal,
  ) => Promise<{ readonly data: Uint8Array; readonly sizeBytes: number }>
  /** Sends a chunk to the coordinator, and returns how many bytes of the file it has. */
  readonly writeExport: (uid: string, chunk: ExportChunk, signal: AbortSignal) => Promise<number>
  /** Reports the last write, and waits a while for the next chunk of the node's imports. */
  readonly pollImport: (
    result: ImportedChunkResult | undefined,
    signal: AbortSignal,
  ) => Promise<ImportedChunk | undefined>
  /** Answers the last file request of a state backup, and waits a while for the next. */
  readonly pollStateFiles: (
    jobUid: string,
    answer: RelayedFileMessage | undefined,
    signal: AbortSignal,
  ) => Promise<RelayedFileMessage | undefined>
}

/** A file request of a state backup, or the answer to the request with that ID. */
export interface RelayedFileMessage {
  readonly id: string
  readonly json: string
  readonly data: Uint8Array
}

/** Part of an exported file. */
export interface ExportChunk {
  readonly data: Buffer
  readonly offsetBytes: number
  /** Of the whole file. */
  readonly sizeBytes: number
}

/** A range of an imported volume, which is zeros outside its ascending extents. */
export interface ImportedChunk {
  readonly id: string
  readonly volumeUid: string
  readonly offsetBytes: number
  readonly lengthBytes: number
  readonly extents: readonly { readonly offsetBytes: number; readonly data: Uint8Array }[]
  readonly session?: string
  /** The range is to be hashed, and not written. */
  readonly isHashedOnly?: boolean
}

/** A chunk that is not written, and has no error, came before its volume was writable. */
export interface ImportedChunkResult {
  readonly id: string
  readonly written: boolean
  readonly error: string
  readonly hashes?: string[]
}

export interface SimulatedNode {
  readonly node: string
  /** Names of its network interfaces. */
  readonly links: readonly string[]
}

/** The real and the simulated driver of a kind. */
export interface DriverModule {
  real(node: NodeDriverDeps): CreateDriver
  simulated?(node: SimulatedNode): CreateDriver
}
