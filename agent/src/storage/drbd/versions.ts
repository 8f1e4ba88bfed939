/**
 * Derives the supported features and known defects of the installed DRBD module and tools. Pure.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { supportsDisklessClients } from '@keelson/shared/model'
import type { ReplicationCapabilities, ResourceConfig } from './driver.ts'

/** `Full`: DRBD 9, with many nodes and quorum. `TwoReplicas`: the in-tree DRBD 8.4. */
export type ProfileKind = 'Full' | 'TwoReplicas'

/** The DRBD features and syntax of this node. */
export interface DrbdProfile {
  readonly kind: ProfileKind
  readonly abilities: ReplicationCapabilities
  /** Whether new replicas may skip the initial sync. */
  readonly canSkipFirstSync: boolean
  /** Whether a diskless node may be primary. */
  readonly canPromoteDiskless: boolean
  /** Whether a primary can be demoted while its device is open. */
  readonly canForceSecondary: boolean
  /** Whether a data generation stays due if the primary loses quorum while it begins one. */
  readonly keepsDueGeneration: boolean
  /** Whether `suspend-io` freezes the file system itself. It does nothing if that is frozen. */
  readonly freezesOnSuspend: boolean
  /** Whether module and tools know the option `resync-without-replication`. */
  readonly hasResyncReplicationOption: boolean
}

/** Eight diskful nodes: the metadata has seven peer slots, and more cost space on every disk. */
const MAXIMUM_PEERS = 7

/** The number of peer slots in a profile's metadata. */
export function peerSlots(kind: ProfileKind): number {
  return kind === 'Full' ? MAXIMUM_PEERS : 1
}

/**
 * Before these versions, replicas that skipped the initial sync could later be wrongly considered
 * in sync.
 */
const SKIP_IS_SAFE = [
  [9, 2, 17],
  [9, 3, 3],
]

const KEEPS_DUE_GENERATION = [
  [9, 2, 21],
  [9, 3, 5],
]

const FORCES_SECONDARY = { module: [9, 1, 7], tools: [9, 21, 0] }
const RESYNC_WITHOUT_REPLICATION = { module: [9, 3, 0], tools: [9, 32, 0] }
const FREEZES_ON_SUSPEND = [9, 3, 0]
/** Earlier DRBD 9 versions lack the quorum and tiebreaker behavior that Keelson relies on. */
const OLDEST_DRBD9 = [9, 1, 0]

/**
 * Derives the supported features, and warnings about known defects, from a module version such as
 * `8.4.11` and a drbd-utils version such as `9.22.0`. Throws FAILED_PRECONDITION if the module is
 * too old to be trusted with data, or the tools cannot control it.
 */
export function profileOf(moduleVersion: string, toolsVersion: string): DrbdProfile {
  const module = parseVersion(moduleVersion)
  const versions = { moduleVersion, toolsVersion }
  if (module[0] === 8 && module[1] === 4) return drbd84Profile(versions)

  if (module[0] !== 9 || compareVersions(module, OLDEST_DRBD9) < 0) {
    throw new KeelsonError('FAILED_PRECONDITION', `DRBD ${moduleVersion} is too old`, {
      details: ['8.4 supports two replicas; more need 9.1 or later, preferably 9.2.19 or later'],
    })
  }

  const tools = parseVersion(toolsVersion)
  if (tools[0] !== 9) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `drbd-utils ${toolsVersion} cannot control DRBD ${moduleVersion}`,
    )
  }

  const canSkipFirstSync = includesFix(module, SKIP_IS_SAFE)
  const canPromoteDiskless = supportsDisklessClients(moduleVersion)
  const canForceSecondary =
    compareVersions(module, FORCES_SECONDARY.module) >= 0 &&
    compareVersions(tools, FORCES_SECONDARY.tools) >= 0

  const resyncsWithoutReplication = compareVersions(module, RESYNC_WITHOUT_REPLICATION.module) >= 0
  const hasResyncReplicationOption =
    resyncsWithoutReplication && compareVersions(tools, RESYNC_WITHOUT_REPLICATION.tools) >= 0

  const freezesOnSuspend = compareVersions(module, FREEZES_ON_SUSPEND) >= 0
  const limits = [
    canSkipFirstSync
      ? undefined
      : `DRBD ${moduleVersion} may lose data after a skipped first sync (fixed in 9.2.17 and 9.3.3): ` +
        'new volumes are copied once',
    canPromoteDiskless
      ? undefined
      : `DRBD ${moduleVersion} may lose writes from a diskless client (fixed in 9.2.19 and 9.3.3): volumes ` +
        'are used only where they have a replica',
    canForceSecondary
      ? undefined
      : 'forced demotion needs DRBD 9.1.7 and drbd-utils 9.21: reboot a partitioned primary after a failover',
    resyncsWithoutReplication && !hasResyncReplicationOption
      ? `with drbd-utils ${toolsVersion}, a resync on DRBD ${moduleVersion} may miss seconds of a ` +
        "diskless client's writes: install drbd-utils 9.32 or later"
      : undefined,
  ].filter((limit) => limit !== undefined)

  const abilities = { ...versions, maximumReplicas: MAXIMUM_PEERS + 1, quorum: true, limits }
  return {
    kind: 'Full',
    abilities,
    canSkipFirstSync,
    canPromoteDiskless,
    canForceSecondary,
    keepsDueGeneration: includesFix(module, KEEPS_DUE_GENERATION),
    freezesOnSuspend,
    hasResyncReplicationOption,
  }
}

/** The features of DRBD 8.4. `limits` are warnings for the administrator about what it lacks. */
function drbd84Profile(versions: { moduleVersion: string; toolsVersion: string }): DrbdProfile {
  const limits = [
    `DRBD ${versions.moduleVersion} supports at most 2 replicas, and no quorum; these need DRBD 9`,
  ]

  return {
    kind: 'TwoReplicas',
    abilities: { ...versions, maximumReplicas: 2, quorum: false, limits },
    canSkipFirstSync: true,
    canPromoteDiskless: false,
    canForceSecondary: false,
    keepsDueGeneration: true,
    freezesOnSuspend: false,
    hasResyncReplicationOption: false,
  }
}

/** Throws FAILED_PRECONDITION if the installed module does not support the configuration. */
export function requireDrbdSupport(profile: DrbdProfile, config: ResourceConfig): void {
  const refusal = whyUnsupported(profile, config)
  if (refusal === undefined) return
  throw new KeelsonError('FAILED_PRECONDITION', `volume ${config.name} ${refusal}`, {
    details: profile.abilities.limits,
  })
}

/**
 * Explains why the node's DRBD version cannot run a resource's configuration; undefined if it can.
 * The text follows the volume's name, as in "cannot have 3 replicas: DRBD 8.4.11 supports 2".
 */
export function whyUnsupported(profile: DrbdProfile, config: ResourceConfig): string | undefined {
  const { replication, disk } = config

  // A retired replica only has to go down, which it can without its disk.
  if (replication.parked) return undefined

  const { moduleVersion, maximumReplicas } = profile.abilities
  const diskfulPeerCount = replication.peers.filter((peer) => peer.role === 'Diskful').length
  const replicaCount = diskfulPeerCount + (disk === undefined ? 0 : 1)
  if (replicaCount > maximumReplicas) {
    return `cannot have ${replicaCount} replicas: DRBD ${moduleVersion} supports ${maximumReplicas}`
  }

  const isDrbd9 = profile.kind === 'Full'
  if (isDrbd9) {
    const isDisklessPrimary = disk === undefined && replication.primary
    if (!isDisklessPrimary || profile.canPromoteDiskless) return undefined
    return `cannot be used on a node without a replica with DRBD ${moduleVersion}`
  }

  // The remaining limits are those of DRBD 8.4.
  if (disk === undefined || replication.peers.some((peer) => peer.role !== 'Diskful')) {
    return `cannot have a diskless peer: DRBD ${moduleVersion} does not support it`
  }

  if (replication.quorum) return `cannot have a quorum: DRBD ${moduleVersion} does not support it`
  return undefined
}

/** `DRBDADM_VERSION=9.22.0` among the lines of `drbdadm --version`. */
export function parseToolsVersion(output: string): string | undefined {
  return /^DRBDADM_VERSION=(\S+)$/m.exec(output)?.[1]
}

/** Algorithms that `/proc/crypto` offers. */
export function parseAlgorithms(procCrypto: string): ReadonlySet<string> {
  return new Set([...procCrypto.matchAll(/^name\s*: (\S+)$/gm)].map((match) => match[1] ?? ''))
}

/**
 * Whether `version` has a bug fix. `fixes` lists the first fixed release of each minor branch,
 * oldest first. A version on any other branch must be newer than the last of them.
 */
function includesFix(version: readonly number[], fixes: readonly (readonly number[])[]): boolean {
  const sameBranch = fixes.find((fix) => fix[1] === version[1])
  const newest = fixes.at(-1) ?? []
  return compareVersions(version, sameBranch ?? newest) >= 0
}

function parseVersion(version: string): number[] {
  return (/^\d+(\.\d+)*/.exec(version)?.[0] ?? '').split('.').map(Number)
}

/** Negative if `a` is older than `b`, positive if newer, and 0 if all parts of `b` match. */
function compareVersions(a: readonly number[], b: readonly number[]): number {
  for (let index = 0; index < b.length; index++) {
    const difference = (a[index] ?? 0) - (b[index] ?? 0)
    if (difference !== 0) return difference
  }

  return 0
}
