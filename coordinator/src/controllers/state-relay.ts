/** Gives a state backup the use of a directory target, through a node that has it mounted. */
import { randomUUID } from 'node:crypto'
import {
  BackupError,
  callThrough,
  type ReachedTarget,
  type RelayMessage,
} from '@keelson/shared/restic'
import { type Clock, sleep } from '@keelson/shared/runtime'
import { isOnline, stateRelayJob } from '../kinds/index.ts'
import { createPollRelay, type PollRelay } from '../nodes/relay/index.ts'
import { startRestServer } from '../store/cluster-backups/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import type { ScheduleDeps } from './schedules.ts'

type Message = RelayMessage & { readonly id: string }

/** Longer than a node waits for a hung share, so that its explanation arrives first. */
const ANSWER_TIMEOUT_MS = 120_000
const WATCH_MS = 500

const relays = new WeakMap<Pipeline, PollRelay<Message, Message>>()

/** The file requests of a term, by the UID of their job. */
export function stateFileRelay(pipeline: Pipeline, clock: Clock): PollRelay<Message, Message> {
  if (!relays.has(pipeline)) relays.set(pipeline, createPollRelay(clock, ANSWER_TIMEOUT_MS))
  return relays.get(pipeline)!
}

/** Starts a node's job for a target, or with '' only ends the last one. */
export async function setStateRelay(
  { admission, pipeline }: ScheduleDeps,
  target: string,
): Promise<void> {
  await pipeline.submit(admission.plain('SetStateRelay', 'controller/cluster-backups', { target }))
}

/** Runs `use`, and aborts it if the node fails. The controller's next pass ends the job. */
export async function withStateRelay<T>(
  deps: ScheduleDeps,
  target: string,
  { isWanted, signal: outer }: { readonly isWanted: () => boolean; readonly signal: AbortSignal },
  use: (relay: NonNullable<ReachedTarget['relay']>, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const { clock, pipeline } = deps
  await setStateRelay(deps, target)

  const { node, uid } = stateRelayJob(pipeline.state)!
  const ended = new AbortController()
  const signal = AbortSignal.any([outer, ended.signal])

  const call = callThrough(async (request) => {
    const relay = stateFileRelay(pipeline, clock)
    const answer = await relay.send(uid, { id: randomUUID(), ...request }, signal)
    signal.throwIfAborted()
    if (!answer) throw new BackupError('Unreachable', 'the node does not answer')

    return answer
  })

  async function watchJob(): Promise<never> {
    for (;;) {
      const job = stateRelayJob(pipeline.state)
      if (job?.phase === 'Failed') throw new BackupError('Other', job.message)
      if (!isWanted()) throw new BackupError('Other', 'the schedule was deleted')

      if (!isOnline(pipeline.state, node)) {
        throw new BackupError('Unreachable', 'the node is offline')
      }

      await sleep(clock, WATCH_MS, signal)
    }
  }

  await using server = await startRestServer(call, (error) => ended.abort(error))
  watchJob().catch((error) => ended.abort(error))

  try {
    return await use({ call, restUrl: server.url }, signal)
  } catch (error) {
    throw new BackupError('Other', `on ${node}`, { cause: ended.signal.reason ?? error })
  } finally {
    ended.abort()
  }
}
