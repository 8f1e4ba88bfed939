/**
 * `keelson class update`: change the IOPS and bandwidth limits that a storage class puts on VM
 * disks.
 */
import {
  type DiskLimits,
  StorageClassServiceService,
  UpdateStorageClassResponse,
} from '@keelson/shared/api'
import { parseSizeInput } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { outcomeView, requireResponseField } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, valueFlag } from '../../verb/index.ts'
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
  summary: 'change the IOPS and bandwidth limits of VM disks in a class',
  description:
    'Each disk is limited separately, with reads and writes counted together. Running VMs get ' +
    'the new limits without a restart. An omitted limit is unchanged.',
  args: { name: argument('name of the class', 'class') },
  flags: { ...limitFlags, ...mutationFlags },
  examples: [
    'class update bronze --iops 500 --bandwidth 50MiB/s',
    'class update bronze --iops none',
  ],
  async run({ args: { name }, flags, session }) {
    if (!diskLimitsFromFlags(flags)) throw usageError('specify --iops or --bandwidth')

    const client = await session.client()
    const before = await client.call(StorageClassServiceService.getStorageClass, { name })
    const { meta, spec } = requireResponseField(before.storageClass, `class "${name}"`)
    const vmDiskLimits = diskLimitsFromFlags(flags, spec?.vmDiskLimits)
    const response = await client.call(StorageClassServiceService.updateStorageClass, {
      name,
      spec: { ...requireResponseField(spec, 'spec'), vmDiskLimits },
      expectedResourceVersion: meta?.resourceVersion ?? 0n,
      dryRun: flags.dryRun,
    })

    const outcome = `${flags.dryRun ? 'would allow' : 'allows'} each VM disk ${limitsText(vmDiskLimits) || 'unlimited I/O'}`
    await session.print(
      outcomeView(`class/${name}`, outcome, UpdateStorageClassResponse.toJSON(response)),
    )
  },
})
