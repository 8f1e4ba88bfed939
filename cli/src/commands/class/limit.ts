/**
 * `keelson class update`: change a storage class's replica count and access, and the limits that
 * it puts on VM disks.
 */

import {
  type DiskLimits,
  StorageClassServiceService,
  UpdateStorageClassResponse,
} from '@keelson/shared/api'
import { parseSizeInput } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { outcomeView, requireResponseField } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, valueFlag, wholeNumber } from '../../verb/index.ts'
import { accessFlag, accessValue } from './access.ts'
import { limitsText } from './kind.ts'

/** Each gives 0 for "none". */
export const limitFlags = {
  iops: valueFlag('count', 'I/O operations per second for each VM disk, or "none"', (value) => {
    if (!/^(none|\d{1,9})$/.test(value)) {
      throw usageError(`"${value}" is not a whole number or "none"`)
    }

    return value === 'none' ? 0 : Number(value)
  }),
  bandwidth: valueFlag(
    'rate',
    'throughput for each VM disk, such as 200MiB/s, or "none"',
    (value) => (value === 'none' ? 0n : BigInt(parseSizeInput(value.replace(/\/s$/, ''), 'rate'))),
  ),
} as const

/** The limits of the flags, over `base`; undefined if no flag is given. */
export function diskLimitsFromFlags(
  {
    bandwidth,
    iops,
  }: { readonly bandwidth: bigint | undefined; readonly iops: number | undefined },
  base: DiskLimits = { iops: 0, bytesPerSecond: 0n },
): DiskLimits | undefined {
  if (iops === undefined && bandwidth === undefined) return undefined
  return { iops: iops ?? base.iops, bytesPerSecond: bandwidth ?? base.bytesPerSecond }
}

/** `class update`. */
export const limit = defineVerb({
  name: 'update',
  summary: "change a class's replica count or access, or the I/O limits of its VM disks",
  description:
    'Each disk is limited separately, with reads and writes counted together. Running VMs get ' +
    'the new limits without a restart. An omitted limit is unchanged. A change of access ends ' +
    'no attachment. Existing volumes get a new replica count with volume migrate --class.',
  args: { name: argument('name of the class', 'class') },
  flags: {
    replicas: wholeNumber('count', 'number of replicas of each new volume', [1, 8]),
    access: accessFlag,
    ...limitFlags,
    ...mutationFlags,
  },
  examples: [
    'class update bronze --iops 500 --bandwidth 50MiB/s',
    'class update bronze --iops none',
    'class update bronze --access remote',
    'class update bronze --replicas 3',
  ],
  async run({ args: { name }, flags, session }) {
    const changesLimits = diskLimitsFromFlags(flags) !== undefined
    if (!changesLimits && !flags.access && !flags.replicas) {
      throw usageError('specify --replicas, --access, --iops or --bandwidth')
    }

    const client = await session.client()
    const before = await client.call(StorageClassServiceService.getStorageClass, { name })
    const { meta, spec } = requireResponseField(before.storageClass, `class "${name}"`)
    const vmDiskLimits = diskLimitsFromFlags(flags, spec?.vmDiskLimits) ?? spec?.vmDiskLimits
    const access = accessValue(flags.access) ?? spec?.access
    const replicas = flags.replicas && { replicas: flags.replicas }
    const response = await client.call(StorageClassServiceService.updateStorageClass, {
      name,
      spec: { ...requireResponseField(spec, 'spec'), ...replicas, access, vmDiskLimits },
      expectedResourceVersion: meta?.resourceVersion ?? 0n,
      dryRun: flags.dryRun,
    })

    const allowed = [
      flags.replicas && `each new volume ${flags.replicas} replicas`,
      flags.access && `${flags.access} access`,
      changesLimits && `each VM disk ${limitsText(vmDiskLimits) || 'unlimited I/O'}`,
    ]

    const outcome = `${flags.dryRun ? 'would allow' : 'allows'} ${allowed.filter(Boolean).join(', and ')}`
    await session.print(
      outcomeView(`class/${name}`, outcome, UpdateStorageClassResponse.toJSON(response)),
    )
  },
})
