/**
 * The confirmed plan, which is stored on each server so that any workstation can resume the setup.
 * The progress of single steps is not stored: each step inspects the server instead.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import { writeFiles } from '../host/index.ts'

/** The record's path on a server. */
export const RECORD_FILE = '/etc/keelson/setup.json'

/** Every server runs an agent. A coordinator and a witness are also etcd members. */
export type Role = 'coordinator' | 'witness' | 'node'

/** Where the DRBD kernel module comes from. */
export type DrbdSource = 'linbit' | 'apt' | 'package' | 'installed' | '8.4'

export interface ServerPlan {
  readonly name: string
  readonly role: Role
  readonly address: string
  readonly replicationAddress: string
  /** Stable paths of the pool's disks. */
  readonly disks: readonly string[]
  /** Empty unless the pool is in a directory. */
  readonly poolDirectory: string
  /** The server's existing pools are taken over, and none is created. */
  readonly adoptsPools?: true
  readonly labels: Readonly<Record<string, string>>
}

/** An uplink that puts routers on the physical network. */
export interface BridgedUplink {
  readonly kind: 'bridge'
  readonly interface: string
  /** With its prefix length. */
  readonly gateway: string
  readonly range: string
  /** The IPv6 gateway with its prefix length, and the range that it routes to the cluster. */
  readonly ipv6?: { readonly gateway: string; readonly range: string }
}

/** How VMs reach the outside. */
export type Uplink = { readonly kind: 'nat' | 'none' } | BridgedUplink

/** The plan for the default network. */
export interface NetworkPlan {
  readonly subnet: string
  readonly dns: readonly string[]
  /** 0 for the coordinator's default. */
  readonly mtuBytes: number
  readonly uplink: Uplink
  /** The first value of `network.transit-encryption`. Absent in the plan of an earlier release. */
  readonly transitEncryption?: 'on' | 'off'
}

/** The plan for the cluster as a whole. */
export interface ClusterPlan extends NetworkPlan {
  /** Sorted node names. */
  readonly members: readonly string[]
  readonly replicas: number
}

/** The content of `RECORD_FILE`. `node add` leaves out the cluster plans. */
export interface SetupRecord {
  readonly server: ServerPlan
  readonly drbd: DrbdSource
  /** Whether a setup has finished on this server. */
  readonly isComplete: boolean
  readonly cluster?: ClusterPlan | undefined
  /** The plan of the last setup that finished. */
  readonly completedCluster?: ClusterPlan | undefined
}

/** Undefined for an empty text. Raises FAILED_PRECONDITION for a damaged record. */
export function parseRecord(text: string): SetupRecord | undefined {
  if (text === '') return undefined

  try {
    const record: SetupRecord = JSON.parse(text)
    if (!Array.isArray(record.server.disks)) throw new Error('it lists no disks')
    return record
  } catch (cause) {
    throw new KeelsonError('FAILED_PRECONDITION', `${RECORD_FILE} is damaged`, { cause })
  }
}

/** Replaces a server's record, once the configuration that it describes is on disk. */
export async function writeRecord(host: RemoteHost, record: SetupRecord): Promise<void> {
  await host.run('sync -f /etc')
  const content = `${JSON.stringify(record, null, 2)}\n`
  await writeFiles(host, [{ path: RECORD_FILE, content, mode: '600' }])
}
