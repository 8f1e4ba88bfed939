/** Copies all disks of a VM and, unless the pass is a warm one, verifies them and ends the copy. */
import type { ImportVirtualMachineResponse } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { FIRMWARE_SLOT_BYTES } from '@keelson/shared/firmware-state'
import { qualifiedName } from '@keelson/shared/model'
import { type CopiedDisk, copyDisk, type DiskCopy, verifyDisk } from './copy.ts'
import type { ImportContext, ImportPlan } from './plan.ts'
import type { ImportReport } from './report.ts'
import { bufferReader } from './segments.ts'
import { openUpload } from './upload.ts'

/** One pass over the disks. */
export interface Transfer {
  readonly plan: ImportPlan
  readonly started: ImportVirtualMachineResponse
  readonly isWarm: boolean
}

export async function transfer(
  { flags, server, session, tenant }: ImportContext,
  report: ImportReport,
  { isWarm, plan, started }: Transfer,
): Promise<void> {
  const name = qualifiedName(tenant, report.name)
  const upload = await openUpload(session, { name, session: started.session })

  async function requireStopped(): Promise<void> {
    const notStopped = !isWarm && (await server.whyNotStopped(report.source.id))
    if (notStopped) throw new KeelsonError('ABORTED', `the source VM was started: ${notStopped}`)
  }

  // All versions are taken before the first copy and compared after the last one, so that the
  // disks are known to be from one point in time.
  const copies: DiskCopy[] = []
  for (const stored of started.disks) {
    // The coordinator adds only the firmware's disk.
    const reader =
      plan.readers.get(stored.disk) ?? bufferReader(plan.firmware, 2 * FIRMWARE_SLOT_BYTES)

    const label = `${report.name} ${stored.disk}`
    const version = await reader.version()
    const readsTwice = flags.readTwice
    copies.push({ session, upload, reader, stored, version, isWarm, readsTwice, label })
  }

  await requireStopped()

  const results = new Map<DiskCopy, CopiedDisk>()
  for (const copy of copies) {
    const copied = await copyDisk(copy)
    results.set(copy, copied)
    report.sentBytes += copied.sentBytes
  }

  if (isWarm) {
    for (const { progress } of results.values()) await upload.record(progress)
    return
  }

  await requireStopped()

  const checks = []
  for (const [copy, copied] of results) checks.push(await verifyDisk(copy, copied))

  await requireStopped()
  await upload.complete(Array.from(results.values(), ({ progress }) => progress))
  report.verifiedBy = checks.includes('unchanged source') ? 'unchanged source' : 'checksums'
}
