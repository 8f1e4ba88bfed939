/**
 * Runs each volume export (a snapshot streamed to the coordinator as qcow2) once, and cancels it
 * when the desired state drops it.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { decodeItem, type ItemSpec } from '@keelson/shared/node-items'
import {
  type Environment,
  type ItemDriver,
  type NodeDriverDeps,
  stepOrReport,
} from '../../reconcile/index.ts'
import { sendSnapshot } from './send.ts'

interface SendStep extends ItemSpec<'volumeExport'> {
  readonly type: 'Send'
  readonly uid: string
}

/**
 * Creates the driver for volume exports. It streams each export's snapshot to the coordinator
 * through `write`, once, and cancels the transfer when the desired state drops the export.
 */
export function createExportDriver(
  write: NodeDriverDeps['writeExport'],
  { storage }: Environment,
): ItemDriver<'volumeExport', SendStep> {
  const runs = new Map<string, { readonly cancel: AbortController; isDone: boolean }>()
  return {
    mode: 'Item',
    kind: 'volumeExport',
    concurrency: 8,
    capabilities: () => ['volumeExport'],
    accept(items) {
      for (const [uid, { cancel }] of runs) {
        if (items.has(uid)) continue

        cancel.abort()
        runs.delete(uid)
      }
    },
    async plan(item) {
      const { intent, spec, uid } = item
      if (intent === 'Absent' || runs.get(uid)?.isDone) {
        // No step is left, so only report the export as finished or removed.
        return stepOrReport<'volumeExport', SendStep>(item, { status: {} }, undefined)
      }

      return { step: { ...decodeItem('volumeExport', 'spec', spec), type: 'Send', uid } }
    },
    async perform({ sizeBytes, snapshotUid, uid }, context) {
      const snapshot = storage?.snapshot(snapshotUid)
      if (!snapshot) throw new KeelsonError('UNAVAILABLE', 'waiting for the snapshot')

      const run = { cancel: new AbortController(), isDone: false }
      runs.set(uid, run)

      const signal = AbortSignal.any([context.signal, run.cancel.signal])
      await sendSnapshot(snapshot, sizeBytes, (chunk) => write(uid, chunk, signal), {
        ...context,
        signal,
      })
      run.isDone = true
    },
  }
}
