/** The calls of one import session. They outlast a leader change and a restart of the agent. */
import {
  type ImportChunk,
  type ImportProgress,
  VirtualMachineServiceService,
} from '@keelson/shared/api'
import { attempts, sleep, untilAnswered } from '@keelson/shared/runtime'
import type { Session } from '../../../../verb/index.ts'
import type { Segment } from './segments.ts'

export interface ImportUpload {
  /** Resolves once the chunk is durable. Waits for a node as long as the operation does. */
  write(disk: string, chunk: ImportChunk): Promise<void>
  /** The hashes of the pieces that the volume holds. */
  hash(disk: string, segment: Segment): Promise<readonly string[]>
  record(progress: ImportProgress): Promise<void>
  /** Tries once, and never throws. */
  tryRecord(progress: ImportProgress): Promise<void>
  complete(disks: ImportProgress[]): Promise<void>
}

const { hashImportRange, recordImportProgress, writeImportChunk } = VirtualMachineServiceService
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

  /** Repeats a call for as long as its answer says that the node is being waited for. */
  async function untilDone<T extends { message: string }>(call: () => Promise<T>): Promise<T> {
    for (;;) {
      const answer = await retrying(call)
      if (answer.message === '') return answer

      session.progress.show(`${ids.name}: ${answer.message}`)
      await sleep(clock, RETRY_MS, signal)
    }
  }

  return {
    async write(disk, chunk) {
      await untilDone(() =>
        client.call(writeImportChunk, { ...ids, disk, chunk }, WRITE_TIMEOUT_MS),
      )
    },
    async hash(disk, { lengthBytes, offsetBytes }) {
      const range = { offsetBytes: BigInt(offsetBytes), lengthBytes: BigInt(lengthBytes) }
      const request = { ...ids, disk, ...range }
      return (await untilDone(() => client.call(hashImportRange, request, WRITE_TIMEOUT_MS))).hashes
    },
    record: (progress) => retrying(() => record([progress], false)),
    tryRecord: (progress) => record([progress], false).catch(() => undefined),
    complete: (disks) => retrying(() => record(disks, true)),
  }
}
