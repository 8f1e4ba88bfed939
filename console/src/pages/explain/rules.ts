/** Display names of placement rules, and the sizes that a rejected candidate lacks. */
import type { NodeVerdict } from '@keelson/shared/model'
import { bytes } from '../../format.ts'

const RULES: Readonly<Record<string, string>> = {
  'node-online': 'Is online',
  'node-schedulable': 'Is schedulable',
  'agent-version': 'Agent is supported',
  taint: 'Taints are tolerated',
  hardware: 'Hardware fits',
  'memory-sound': 'Memory is healthy',
  'system-disk': 'System disk has space',
  'capacity-known': 'Capacity is known',
  hypervisor: 'Runs VMs',
  architecture: 'Same architecture',
  'shared-volume': 'With the VMs that share its volumes',
  'volume-reach': 'Reaches the volumes',
  group: 'Group limit per failure domain',
  memory: 'Enough memory',
  cpu: 'Enough CPUs',
  'pool-encrypted': 'Pool is encrypted',
  'pool-ready': 'Pool is ready',
  'pool-sound': 'Disks are healthy',
  'pool-open': 'Pool takes new volumes',
  'pool-wear': 'Disk wear is within the limit',
  'data-floor': 'Enough free data space',
  'sector-size': 'Same sector size as the other replicas',
  'copy-space': 'Enough free space for the copied data',
  'metadata-floor': 'Enough free metadata space',
  replication: 'Can replicate',
  space: 'Enough pool capacity',
}

/** "Has the memory" for "memory"; a rule that is new here keeps its name. */
export const ruleName = (filter: string) => RULES[filter] ?? filter

/** What a rejected candidate needs and has, such as "441 GiB" and "415 GiB". */
export interface SizeShortage {
  readonly needs: string
  readonly has: string
  /** Part of the need that is there. */
  readonly part: number
}

/** Undefined unless the candidate lacks memory or pool capacity. */
export function sizeShortageOf({
  availableBytes = 0,
  neededBytes,
}: NodeVerdict): SizeShortage | undefined {
  if (!neededBytes) return undefined

  const part = Math.min(1, availableBytes / neededBytes)
  return { needs: bytes(neededBytes), has: bytes(availableBytes), part }
}
