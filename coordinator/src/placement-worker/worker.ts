/**
 * Entry point of the placement worker thread: maintains its copy of the records and runs queries.
 */
import { parentPort } from 'node:worker_threads'
import { assert, KeelsonError } from '@keelson/shared/errors'
import { createClusterState } from '../state/index.ts'
import type { WorkerReply, WorkerRequest, WorkerUpdate } from './messages.ts'
import { runQueryInline } from './queries.ts'

assert(parentPort, 'this module is a thread')
const port = parentPort
const state = createClusterState()

port.on('message', async (message: WorkerUpdate | WorkerRequest) => {
  if ('writes' in message) {
    // What came and went between two questions was never here.
    for (const write of message.writes) {
      if (write.value !== undefined || state.table(write.kind).has(write.id)) {
        state.apply([write], versionOf(write.value) ?? message.revision)
      }
    }

    if (message.writes.length === 0) state.apply([], message.revision)
  } else {
    port.postMessage(await replyTo(message))
  }
})

/** The revision a record was written at, for those that carry it. */
function versionOf(value: unknown): number | undefined {
  return (value as { readonly meta?: { readonly resourceVersion?: number } } | undefined)?.meta
    ?.resourceVersion
}

async function replyTo({ asked, question }: WorkerRequest): Promise<WorkerReply> {
  try {
    return { answered: await runQueryInline(state, question, asked) }
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error

    const { code, details, message, reason, report } = error
    return { error: { code, message, details, ...(reason && { reason }), report } }
  }
}
