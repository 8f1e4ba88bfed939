/** Display names of placement rules, and parsing of the sizes in their rejection reasons. */
import type { NodeVerdict } from '@keelson/shared/model'

const RULES: Readonly<Record<string, string>> = {
  'node-online': 'Is online',
  'node-schedulable': 'Is schedulable',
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

/** Two sizes of a reason, "needs 441.4 GiB of memory, 414.6 GiB are left". */
export interface SizeShortage {
  readonly needs: string
  readonly has: string
  /** Part of the need that is there. */
  readonly part: number
}

const SIZE = /([\d.]+) ([KMGTP]iB)/g
const UNITS = ['KiB', 'MiB', 'GiB', 'TiB', 'PiB']

/** Undefined for a reason without two sizes. */
export function parseSizeShortage({
  reason,
}: Pick<NodeVerdict, 'reason'>): SizeShortage | undefined {
  const [needs, has] = [...reason.matchAll(SIZE)]
  if (!needs || !has) return undefined

  const [need, there] = [needs, has].map(
    ([, number, unit = '']) => Number(number) * 1024 ** UNITS.indexOf(unit),
  ) as [number, number]

  return { needs: needs[0], has: has[0], part: Math.min(1, there / need) }
}
