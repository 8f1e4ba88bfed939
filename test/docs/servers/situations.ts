/** The state of the servers in which each command makes sense. */
import { KUBERNETES } from '../../../cli/src/servers/platform/pins.ts'
import type { PlatformRecord } from '../../../cli/src/servers/platform/survey.ts'
import type { SetupRecord } from '../../../cli/src/servers/setup/record.ts'
import type { ParsedCommand } from '../command-lines.ts'
import type { DebianServer, Member } from './debian-server.ts'

/** The running cluster to which the servers belong. */
export interface RunningCluster {
  readonly clusterId: string
  readonly authorityPem: string
  /** The one that its agents report. */
  readonly bootId: string
}

/** The servers that are nodes. The first three form the control plane. */
export const NODES: readonly string[] = ['n1', 'n2', 'n3', 'n7']
/** All servers, including those that examples add. */
export const SERVERS: readonly string[] = [...NODES, 'n4', 'n5']

/** A server's address in the subnet that the examples' address ranges assume. */
export function addressOf(name: string): string {
  return `192.0.2.${name.slice(1)}`
}

/** A server as the command finds it. `isNamed` says whether the command has its SSH address. */
export function serverFor(
  { path }: ParsedCommand,
  name: string,
  isNamed: boolean,
  { authorityPem, bootId, clusterId }: RunningCluster,
): DebianServer {
  const fresh = { name, address: addressOf(name), bootId }
  const isAdded = isNamed && /^(node add|cluster coordinator (add|replace))$/.test(path)
  if (isAdded || path === 'cluster init') return fresh
  if (path === 'cluster reset') return { ...fresh, setup: setupOf(fresh, false) }
  if (path === 'cluster coordinator migrate') return { ...fresh, coordinator: { clusterId } }

  const members = membersFor(path)
  const member = members.find((one) => one.name === name)
  const node = { ...fresh, ...member, nodeOf: clusterId, setup: setupOf(fresh, true) }

  // The running cluster has a leader, so a recovery must be of another one.
  const isLost = path === 'cluster recover' || path === 'cluster restore'
  const etcd = { authorityPem, members, hasQuorum: !isLost }
  const hasPlatform = path.startsWith('platform ') && path !== 'platform install'

  return {
    ...node,
    ...(isLost && { nodeOf: 'lost' }),
    ...(member && { coordinator: { clusterId: isLost ? 'lost' : clusterId, etcd } }),
    ...(hasPlatform && { platform: platformOf(members) }),
  }
}

function membersFor(path: string): Member[] {
  const names = NODES.slice(0, path === 'cluster coordinator add' ? 1 : 3)
  const members = names.map((name) => ({ name, address: addressOf(name) }))

  // The `cluster` commands look for a member at the address of the real coordinator.
  return path.startsWith('cluster ')
    ? members.with(0, { name: 'n1', address: '127.0.0.1' })
    : members
}

function setupOf({ address, name }: Member, isComplete: boolean): SetupRecord {
  const pool = { disks: ['/dev/sdb'], poolDirectory: '' }
  return {
    server: { name, role: 'node', address, replicationAddress: address, labels: {}, ...pool },
    drbd: 'installed',
    isComplete,
  }
}

function platformOf(controlPlane: readonly Member[]): PlatformRecord {
  return {
    phase: 'installed',
    plan: {
      version: KUBERNETES.version,
      domain: 'example.org',
      addresses: '',
      podNetwork: 'kube-router',
      podSubnet: '10.244.0.0/16',
      serviceSubnet: '10.96.0.0/16',
      storageClass: 'replicated',
      sources: {},
      controlPlane,
    },
  }
}
