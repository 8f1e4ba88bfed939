/** Runs each offline volume copy once, and cancels it when the desired state drops it. */
import { realpath } from 'node:fs/promises'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import { decodeItem, type ItemReport } from '@keelson/shared/node-items'
import type { DriverContext, ItemDriver } from '../../reconcile/index.ts'
import { findHolders } from '../pools/index.ts'
import { type CopyOptions, copyDevice } from './device.ts'

interface CopyStep {
  readonly type: 'Copy'
  readonly uid: string
  readonly source: string
  readonly target: string
  readonly bytesPerSecond: number
  readonly limitBytes: number | undefined
}

interface Run {
  readonly cancel: AbortController
  report: ItemReport<'volumeCopy'>
}

const POLL_MS = 1_000
const PENDING: ItemReport<'volumeCopy'> = { phase: 'Pending', message: '', status: {} }

/**
 * Creates the driver for offline volume copies. Each copy runs once in the background, and is
 * cancelled when the desired state drops it.
 */
export function createCopyDriver({
  clock,
  cluster,
  signal,
  storage,
  wake,
}: DriverContext): ItemDriver<'volumeCopy', CopyStep> {
  const runs = new Map<string, Run>()

  /**
   * Copies the source device to the target, and keeps the progress and result in `run.report`.
   * Fails if the source is in use before or after the copy, because writes to it could have been
   * missed.
   */
  async function copy(step: CopyStep, run: Run): Promise<void> {
    const { bytesPerSecond, limitBytes, source, target, uid } = step
    const options: CopyOptions = {
      bytesPerSecond,
      clock,
      limitBytes,
      signal: AbortSignal.any([signal, run.cancel.signal]),
      onProgress(percent) {
        run.report = { ...PENDING, status: { percent } }
      },
    }

    try {
      await requireClosed(source)
      await copyDevice(source, target, options)
      await requireClosed(source)
      run.report = { phase: 'Ready', message: '', status: { percent: 100 } }
    } catch (error) {
      if (options.signal.aborted) return

      run.report = { phase: 'Failed', message: errorChain(error), status: {} }
    }

    wake(uid)
  }

  return {
    mode: 'Item',
    kind: 'volumeCopy',
    capabilities: () => ['volumeCopy'],
    accept(items) {
      for (const [uid, { cancel }] of runs) {
        if (items.get(uid)?.desired.intent === 'Present') continue

        cancel.abort()
        runs.delete(uid)
      }
    },
    async plan({ intent, spec, uid }) {
      if (intent === 'Absent') return { report: { ...PENDING, phase: 'Absent' } }

      const { bytesPerSecond, limitBytes, sourceUid, targetUid } = decodeItem(
        'volumeCopy',
        'spec',
        spec,
      )

      const source = storage?.writableDevice(sourceUid)
      const target = storage?.writableDevice(targetUid)

      // Start only while connected to a coordinator. After a restart, the stored desired state may
      // name a finished copy, whose target is now the live volume and must not be overwritten.
      if (!runs.has(uid) && source && target && cluster?.isCoordinatorConnected()) {
        return { step: { type: 'Copy', uid, source, target, bytesPerSecond, limitBytes } }
      }

      return { report: runs.get(uid)?.report ?? PENDING, nextAt: clock.now() + POLL_MS }
    },
    async perform(step) {
      const run: Run = { cancel: new AbortController(), report: PENDING }
      runs.set(step.uid, run)
      void copy(step, run)
    },
  }
}

/** Throws FAILED_PRECONDITION if anything, such as a mount or a process, is using the device. */
async function requireClosed(device: string): Promise<void> {
  const [holder] = await findHolders(await realpath(device))
  if (holder) throw new KeelsonError('FAILED_PRECONDITION', `the volume is in use: ${holder}`)
}
