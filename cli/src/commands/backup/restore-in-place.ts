/** `keelson backup restore --in-place`: overwrite the disks of a VM with one of its backups. */
import {
  BackupServiceService,
  RollbackVirtualMachineResponse,
  RunPolicy,
  VirtualMachineServiceService,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { outcomeView } from '../../resource/index.ts'
import type { Session } from '../../verb/index.ts'
import { waitForOperation } from '../operation/index.ts'

const HALTED = RunPolicy.RUN_POLICY_HALTED

interface InPlaceOptions {
  readonly restart: boolean
  readonly requestId: string
  readonly dryRun: boolean
  readonly wait: boolean
}

/** Restores a backup over the VM that it was taken of, and prints the outcome. */
export async function restoreInPlace(
  session: Session,
  backup: string,
  { dryRun, requestId, restart, wait }: InPlaceOptions,
): Promise<void> {
  const client = await session.client()
  const found = await client.call(BackupServiceService.getBackup, { name: backup })
  const name = found.backup?.spec?.virtualMachine
  if (!name) {
    throw new KeelsonError('FAILED_PRECONDITION', `backup "${backup}" is not the backup of a VM`, {
      details: ['restore it to a new volume, without --in-place'],
    })
  }

  const { getVirtualMachine, rollbackVirtualMachine } = VirtualMachineServiceService
  const request = { name, backup, snapshot: '', restart, dryRun, requestId }
  const response = await client.call(rollbackVirtualMachine, request)

  // Absent in the retry of a completed restore.
  const rollback = response.virtualMachine?.status?.rollback
  if (rollback) session.progress.note(`vm-snapshot/${rollback.snapshot} keeps the current data`)

  for (const volume of response.overwrittenVolumes) {
    session.progress.note(`the restore overwrites volume/${volume}`)
  }

  const print = (outcome: string, result: RollbackVirtualMachineResponse): Promise<void> => {
    const json = RollbackVirtualMachineResponse.toJSON(result)
    return session.print(outcomeView(`vm/${name}`, `${outcome} from backup/${backup}`, json))
  }

  if (dryRun || !wait) return print(dryRun ? 'would be restored' : 'is being restored', response)

  const { message } = await waitForOperation(session, response.operation)
  const { virtualMachine } = await client.call(getVirtualMachine, { name })
  if (rollback && rollback.runPolicy !== HALTED && virtualMachine?.spec?.runPolicy === HALTED) {
    throw new KeelsonError('ABORTED', `VM "${name}" was ${message}`, {
      details: [`keelson vm start ${name}`],
    })
  }

  await print('restored', { ...response, virtualMachine })
}
