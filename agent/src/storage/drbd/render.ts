/**
 * Renders a DRBD resource's configuration for the installed module. The output is deterministic, so
 * its hash shows whether the kernel is up to date. Pure.
 */

import { createHash } from 'node:crypto'
import { type DesiredPeer, isRefusedPeer } from '@keelson/shared/model'
import { QUORUM_PING_SECONDS } from '@keelson/shared/node-items'
import { pairSecret } from '@keelson/shared/pki'
import { disconnectedHandler } from './disconnected-handler.ts'
import type { ResourceConfig } from './driver.ts'

import { groupOptionsBySection, OPTION_SECTIONS, type OptionSection } from './options.ts'
import { QUORUM_OFF, type QuorumSetting, quorumOptions, quorumSettingOf } from './quorum-setting.ts'
import { resyncOptions } from './resync-rate.ts'
import type { DrbdProfile } from './versions.ts'

/** Inputs that depend on the node and the time rather than on the volume. */
export interface RenderContext {
  readonly profile: DrbdProfile
  /** The output of `uname -n`, by which the DRBD tools identify the node. */
  readonly hostName: string
  /** Whether dual-primary mode is currently allowed. */
  readonly twoPrimaries: boolean
  /** Speed of the link that has the replication address, if it reports one. */
  readonly linkSpeedMbps?: number | undefined
  /** The path of `DISCONNECTED_SCRIPT`. Without it, the resource has no such handler. */
  readonly handlerScript?: string
}

/** The disk paths of peers are irrelevant here, and must not cause changes. */
const PEER_DISK_PLACEHOLDER = '/dev/drbd/this/is/not/used'
/** An unreachable placeholder, because the 8.4 tools reject a resource without a second node. */
const PLACEHOLDER_PEER: DesiredPeer = {
  node: 'nobody',
  nodeId: 1,
  address: '127.0.0.1',
  port: 1,
  minor: 0,
  role: 'Diskful',
}

/** A `fence-peer` handler from the host's DRBD configuration could let a frozen primary go on. */
const KEEP_IO_FROZEN = 'exit 1'

/** Renders one resource file. Throws INVALID_ARGUMENT for malformed or reserved options. */
export function renderResource(config: ResourceConfig, context: RenderContext): string {
  const sections = optionsOf(config, context)
  const peers = sortedPeers(config)
  const isDrbd9 = context.profile.kind === 'Full'
  const { handlerScript } = context

  // The DRBD 8.4 tools reject a resource without a second node, so add an unreachable dummy.
  const renderedPeers = isDrbd9 || peers.length > 0 ? peers : [PLACEHOLDER_PEER]

  // Diskless nodes connect to each other too: after 9.3.3, a second diskless primary would stay
  // suspended otherwise. In any other order, DRBD 9.3 can skip a sync target for the writes of a
  // diskless primary.
  const connectionPeers = isDrbd9 ? disklessFirst(peers) : []

  const lines = [
    `resource ${quote(config.name)} {`,
    ...OPTION_SECTIONS.flatMap((section) => renderSection(section, sections[section])),
    ...(isDrbd9
      ? renderHandler('disconnected', handlerScript && disconnectedHandler(config, handlerScript))
      : renderHandler('fence-peer', KEEP_IO_FROZEN)),
    ...renderHost(context, localSection(config, context)),
    ...renderedPeers.flatMap((peer) => renderHost(context, peerSection(peer, context))),
    ...connectionPeers.flatMap((peer) => renderConnection(config, peer, context)),
    '}',
  ]

  return `${lines.join('\n')}\n`
}

/** Fingerprint of a rendered configuration, without the quorum setting, which has its own step. */
export function hashResourceConfig(text: string, profile: DrbdProfile): string {
  const hashed = withQuorumSetting(text, QUORUM_OFF, profile)
  return createHash('sha256').update(hashed).digest('hex').slice(0, 16)
}

/** The same configuration with another quorum setting. */
export function withQuorumSetting(
  text: string,
  setting: QuorumSetting,
  profile: DrbdProfile,
): string {
  const options = quorumOptions(setting, profile)

  // The options are adjacent. A file that 0.5.0 wrote has only `quorum`.
  const lines = new RegExp(`^(    (${Object.keys(options).join('|')}) .*;\n)+`, 'm')
  return text.replace(lines, `${renderOptions(options).join('\n')}\n`)
}

/** The same configuration with dual-primary mode turned off. */
export function withoutTwoPrimaries(text: string): string {
  return text.replace('allow-two-primaries yes;', 'allow-two-primaries no;')
}

/** The same configuration, but no peer's disk counts as data that this node can use. */
export function withoutRemoteReads(text: string): string {
  return text
    .replace(/^ +allow-remote-read .*\n/m, '')
    .replace('  net {\n', '  net {\n    allow-remote-read no;\n')
}

/**
 * DRBD 9.3 updates a sync target's peers in reverse order of their creation. If a diskless primary
 * comes before the source, it stops replicating to the target, and is never asked to resume.
 */
function disklessFirst(peers: readonly DesiredPeer[]): readonly DesiredPeer[] {
  const hasDisk = ({ role }: DesiredPeer): number => Number(role === 'Diskful')
  return peers.toSorted((a, b) => hasDisk(a) - hasDisk(b))
}

function sortedPeers(config: ResourceConfig): readonly DesiredPeer[] {
  return [...config.replication.peers].sort((a, b) => a.nodeId - b.nodeId)
}

type Options = Readonly<Record<string, string>>

const THIN_RESYNC_OPTIONS: Options = {
  // The kernel takes the disk's own granularity if that is larger.
  'rs-discard-granularity': String(64 * 1024),
}

/**
 * DRBD throttles a resync to this rate while the volume is in use, and takes its own discards for
 * such use. At the default of 250 KiB/s, the resync of a busy volume would take weeks.
 */
const BUSY_RESYNC_RATE: Options = { 'c-min-rate': '40M' }

/**
 * By default, DRBD 9.3 stops replicating to a sync target until its resync is almost done. The
 * target can fail to ask a diskless primary to resume, and then lacks its last writes.
 */
const REPLICATE_DURING_RESYNC: Options = { 'resync-without-replication': 'no' }

/** After a failover, the old primary steps down when it meets newer data, even with no agent. */
const DEMOTE_STALE_PRIMARY: Options = { 'on-suspended-primary-outdated': 'force-secondary' }

/**
 * Whether DRBD may demote a frozen primary. It also does that on meeting a peer of a second primary
 * that has written nothing. The next peer to return would then be in the same data generation, and
 * the failed writes would stay on one disk. The agent's own demotion prevents that.
 */
export function mayDemoteItself({ replication }: ResourceConfig, profile: DrbdProfile): boolean {
  return profile.canForceSecondary && !replication.hasSecondPrimary
}

/** What DRBD does with I/O while it reaches no data. */
export function noDataPolicyOf(config: ResourceConfig): string {
  return config.replication.options['options.on-no-data-accessible'] ?? outagePolicyOf(config)
}

function outagePolicyOf({ replication }: ResourceConfig): string {
  return replication.onNoQuorum === 'SuspendIO' ? 'suspend-io' : 'io-error'
}

/**
 * The DRBD options of a resource, by section. In each section, the entries before the user's
 * options are defaults, and the entries after them cannot be overridden.
 */
function optionsOf(config: ResourceConfig, context: RenderContext): Record<OptionSection, Options> {
  const { replication } = config
  const userOptions = groupOptionsBySection(replication.options)
  const resync = resyncOptions(context.linkSpeedMbps)
  const outagePolicy = outagePolicyOf(config)
  const isDrbd9 = context.profile.kind === 'Full'
  const quorum = quorumOptions(quorumSettingOf(replication, context.profile), context.profile)
  const drbd9Options = { 'auto-promote': 'no', 'on-no-quorum': outagePolicy, ...quorum }

  return {
    options: {
      'on-no-data-accessible': noDataPolicyOf(config),
      ...(mayDemoteItself(config, context.profile) && DEMOTE_STALE_PRIMARY),
      ...userOptions.options,
      ...(isDrbd9 ? drbd9Options : {}),
    },
    net: {
      'verify-alg': 'crc32c',
      // The VM failover delay assumes that a partitioned node detects its lost peers this quickly.
      'ping-int': String(QUORUM_PING_SECONDS),
      // After a short outage, the peers must be back before the watchdog stops the guests.
      'connect-int': '2',
      ...resync.net,
      ...userOptions.net,
      protocol: replication.protocol,
      'cram-hmac-alg': 'sha256',
      'shared-secret': quote(secretOf(config, context.profile)),
      'after-sb-0pri': 'disconnect',
      'after-sb-1pri': 'disconnect',
      'after-sb-2pri': 'disconnect',
      'allow-two-primaries': context.twoPrimaries ? 'yes' : 'no',
    },
    disk: {
      'on-io-error': 'detach',
      ...(config.discardsZeros && THIN_RESYNC_OPTIONS),
      ...BUSY_RESYNC_RATE,
      ...resync.disk,
      ...userOptions.disk,
      ...(isDrbd9 ? {} : quorum),
      ...(context.profile.hasResyncReplicationOption && REPLICATE_DURING_RESYNC),
      size: `${config.sizeBytes / 1024}k`,
    },
  }
}

/**
 * The `shared-secret` of a resource. DRBD 8.4 accepts any caller that has the secret, so it uses a
 * secret derived for this pair of nodes, which keeps former peers out. DRBD 9 (`Full`) uses the
 * coordinator's value, which is already the derived secret if the peer runs 8.4.
 */
function secretOf(config: ResourceConfig, profile: DrbdProfile): string {
  const { secret, peers } = config.replication
  if (profile.kind === 'Full') return secret

  // A placeholder address alone would not keep a refused peer from calling in.
  const acceptedPeers = peers.filter((peer) => !isRefusedPeer(peer))
  return pairSecret(config.uid, secret, [config, ...acceptedPeers])
}

/** The contents of an `on <host>` section. */
interface HostSection {
  readonly host: string
  readonly nodeId: number
  readonly minor: number
  readonly disk: string
  readonly address: string
}

function localSection(config: ResourceConfig, { hostName }: RenderContext): HostSection {
  const { nodeId, minor, disk = 'none', port, replication } = config
  return { host: hostName, nodeId, minor, disk, address: endpoint(replication.address, port) }
}

function peerSection(peer: DesiredPeer, context: RenderContext): HostSection {
  const { nodeId, minor, port, role } = peer
  const disk = role === 'Diskful' ? PEER_DISK_PLACEHOLDER : 'none'
  const address = endpoint(peer.address, port)
  return { host: peerHost(peer, context), nodeId, minor, disk, address }
}

/**
 * The host name of a peer in the configuration. A peer that is named like the local hostname gets a
 * suffix, because drbdadm would otherwise mistake it for this node.
 */
function peerHost({ node }: DesiredPeer, { hostName }: RenderContext): string {
  return node === hostName ? `${node}.peer` : node
}

/**
 * Renders the lines of one node's `on` section in a DRBD resource file. On DRBD 9, the address is
 * in the `connection` sections instead.
 */
function renderHost({ profile }: RenderContext, section: HostSection): string[] {
  const isDrbd9 = profile.kind === 'Full'
  const hasMetadata = section.disk !== 'none'
  return [
    `  on ${quote(section.host)} {`,
    ...(isDrbd9 ? [`    node-id ${section.nodeId};`] : [`    address ${section.address};`]),
    '    volume 0 {',
    `      device minor ${section.minor};`,
    `      disk ${hasMetadata ? quote(section.disk) : 'none'};`,
    ...(hasMetadata ? ['      meta-disk internal;'] : []),
    '    }',
    '  }',
  ]
}

/** Renders the lines of the DRBD 9 `connection` section between this node and one peer. */
function renderConnection(
  config: ResourceConfig,
  peer: DesiredPeer,
  context: RenderContext,
): string[] {
  const localEndpoint = endpoint(config.replication.address, config.port)
  return [
    '  connection {',
    `    host ${quote(context.hostName)} address ${localEndpoint};`,
    `    host ${quote(peerHost(peer, context))} address ${endpoint(peer.address, peer.port)};`,
    '  }',
  ]
}

function renderHandler(event: string, command: string | undefined): string[] {
  return command === undefined ? [] : ['  handlers {', `    ${event} ${quote(command)};`, '  }']
}

function renderSection(section: OptionSection, options: Options): string[] {
  return [`  ${section} {`, ...renderOptions(options), '  }']
}

function renderOptions(options: Options): string[] {
  return Object.entries(options)
    .map(([name, value]) => `    ${name} ${value};`)
    .sort()
}

function endpoint(address: string, port: number): string {
  return address.includes(':') ? `ipv6 [${address}]:${port}` : `ipv4 ${address}:${port}`
}

function quote(text: string): string {
  return `"${text.replace(/["\\\n]/g, '')}"`
}
