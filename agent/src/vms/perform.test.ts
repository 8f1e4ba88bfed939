import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it, onTestFinished } from 'vitest'
import { type PerformOptions, performStep } from './perform.ts'
import type { DomainAction, VmPlanInput } from './plan-context.ts'
import { openVmRecordStore, type VmRunRecord } from './records.ts'
import { openVmSystem } from './system.ts'

/** Performs a step on a frozen guest, while libvirt answers every call with this error. */
async function notesAfter(step: DomainAction, error = ''): Promise<VmRunRecord> {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-perform-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))

  const records = openVmRecordStore(directory)
  mkdirSync(join(directory, 'proc'))

  const libvirt = { call: () => Promise.reject(new KeelsonError('FAILED_PRECONDITION', error)) }
  const situation = {
    uid: 'web',
    record: { isFrozen: true },
    observed: { hasAgent: true },
  } as VmPlanInput

  const options = {
    clock: createFakeClock(),
    libvirt,
    records,
    system: openVmSystem({
      sysroot: directory,
      deviceDirectory: directory,
      runDirectory: directory,
    }),
  } as unknown as PerformOptions

  await performStep(step, situation, options, new AbortController().signal)
  return records.read('web')
}

it("updating a VM's local record to say that the VM has started does not clear the record's frozen-file-systems flag", async () => {
  expect(await notesAfter({ type: 'NoteStart' })).toMatchObject({ isFrozen: true })
})

it("the step that thaws a guest's file systems fails if the guest agent does not answer, so the thaw is retried", async () => {
  await expect(notesAfter({ type: 'Thaw' }, 'Guest agent is not responding')).rejects.toThrow(
    'not responding',
  )
})

it.each([
  'Command guest-fsfreeze-thaw has been disabled',
  'The command guest-fsfreeze-thaw has not been found',
])(
  'stops trying to thaw a guest\'s file systems if the guest agent does not support the command ("%s")',
  async (error) => {
    expect(await notesAfter({ type: 'Thaw' }, error)).toEqual({ isFrozen: false })
  },
)
