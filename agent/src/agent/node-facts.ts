/**
 * Reads the basic facts and capabilities that a real node sends when it connects. The full hardware
 * report comes from the inventory.
 */
import { existsSync, readFileSync } from 'node:fs'
import { availableParallelism, totalmem } from 'node:os'
import { join } from 'node:path'
import {
  LUKS_CAPABILITY,
  type NodeReplication,
  REPLICATION_CAPABILITY,
} from '@keelson/shared/model'
import manifest from '../../package.json' with { type: 'json' }
import type { NodeFacts } from './create-agent.ts'

/** Version of the agent, as its package says. */
export const AGENT_VERSION: string = manifest.version

/**
 * Kernel features by capability. `drbd` is excluded: it means that the agent manages replication,
 * and an agent that does not must not get replicated volumes, whatever modules are loaded.
 */
const CAPABILITY_PATHS: Readonly<Record<string, string>> = {
  kvm: '/dev/kvm',
  'lvm-thin': '/sys/module/dm_thin_pool',
  openvswitch: '/sys/module/openvswitch',
  zfs: '/sys/module/zfs',
}

/** Reads the node's facts below `sysroot`; `replication` is the agent's replication support. */
export function readNodeFacts(sysroot: string, replication?: NodeReplication): NodeFacts {
  const offered = readCapabilities(sysroot)
  const kernel = [
    text(sysroot, '/proc/sys/kernel/ostype'),
    text(sysroot, '/proc/sys/kernel/osrelease'),
  ]

  return {
    agentVersion: AGENT_VERSION,
    capabilities: replication ? [...offered, REPLICATION_CAPABILITY].sort() : offered,
    bootId: text(sysroot, '/proc/sys/kernel/random/boot_id'),
    os: [distribution(sysroot), kernel.filter(Boolean).join(' ')].filter(Boolean).join(', '),
    simulated: false,
    cpuCount: availableParallelism(),
    memoryBytes: memoryBytes(sysroot),
    ...(replication && { replication }),
  }
}

/** The node's capabilities, sorted. */
export function readCapabilities(sysroot: string): readonly string[] {
  const offered = Object.entries(CAPABILITY_PATHS)
    .filter(([, path]) => existsSync(join(sysroot, path)))
    .map(([capability]) => capability)

  return ['file', LUKS_CAPABILITY, ...offered].sort()
}

/** The host's distribution, even if the agent runs in a container in the host's PID namespace. */
function distribution(sysroot: string): string {
  const release = text(sysroot, '/proc/1/root/etc/os-release') || text(sysroot, '/etc/os-release')
  return /^PRETTY_NAME="?([^"\n]*)"?$/m.exec(release)?.[1] ?? ''
}

function memoryBytes(sysroot: string): number {
  const total = /^MemTotal:\s+(\d+) kB$/m.exec(text(sysroot, '/proc/meminfo'))?.[1]
  return total === undefined ? totalmem() : Number(total) * 1024
}

function text(sysroot: string, path: string): string {
  try {
    return readFileSync(join(sysroot, path), 'utf8').trim()
  } catch {
    return ''
  }
}
