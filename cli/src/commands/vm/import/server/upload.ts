/** The calls of one import session. They outlast a leader change and a restart of the agent. */
import {
  type ImportChunk,
  type ImportProgress,
  VirtualMachineServiceService,
} from '@keelson/shared/api'
import { attempts, sleep, untilAnswered } from '@keelson/shared/runtime'
import type { Session } from '../../../../verb/index.ts'

export interface ImportUpload {
  /** Resolves once the chunk is durable. Waits for a node as long as the operation does. */
  write(disk: string, chunk: ImportChunk): Promise<void>
  record(progress: ImportProgress): Promise<void>
  /** Tries once, and never throws. */
  tryRecord(progress: ImportProgress): Promise<void>
  complete(disks: ImportProgress[]): Promise<void>
}

const { recordImportProgress, writeImportChunk } = VirtualMachineServiceService
const RETRY_MS = 1_000
const COORDINATOR_PATIENCE_MS = 120_000
/** The coordinator waits a minute for the node, and the client's link may be slow. */
const WRITE_TIMEOUT_MS = 300_000

/** `ids` names the VM, and the session that ImportVirtualMachine has returned. */
export async function openUpload(
  session: Session,
  ids: { readonly name: string; readonly session: string },
): Promise<ImportUpload> {
  const client = await session.client()
  const { clock, signal } = session.terminal

  function retrying<T>(call: () => Promise<T>): Promise<T> {
    return untilAnswered(attempts(session.terminal, COORDINATOR_PATIENCE_MS, RETRY_MS), call, () =>
      session.progress.show(`${ids.name}: waiting for the coordinator`),
    )
  }

  async function record(disks: ImportProgress[], complete: boolean): Promise<void> {
    await client.call(recordImportProgress, { ...ids, disks, complete })
  }

  return {
    async write(disk, chunk) {
      for (;;) {
        const { message, written } = await retrying(() =>
          client.call(writeImportChunk, { ...ids, disk, chunk }, WRITE_TIMEOUT_MS),
        )
        if (written) return

        session.progress.show(`${ids.name}: ${message}`)
        await sleep(clock, RETRY_MS, signal)
      }
    },
    record: (progress) => retrying(() => record([progress], false)),
    tryRecord: (progress) => record([progress], false).catch(() => undefined),
    complete: (disks) => retrying(() => record(disks, true)),
  }
}
