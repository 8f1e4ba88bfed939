/** The leader's end of a forwarding stream: serves forwarded agent sessions like direct ones. */
import { AgentServiceService } from '@keelson/shared/api'
import type { ForwardingLink, Server } from '@keelson/shared/grpc'
import {
  createAdmissionQueue,
  openPortCallStream,
  type PortCallStreams,
} from '@keelson/shared/port'
import { type Clock, createSteadyClock } from '@keelson/shared/runtime'
import {
  createForwardingSender,
  type ForwardedFrame,
  type ForwardingStream,
  receiveForwardedFrames,
} from './stream.ts'

const PULSE_PERIOD_MS = 500
/** All that a standby can ask for in the name of others. */
const SESSION = { path: AgentServiceService.session.path, deadlineMs: Infinity, headers: {} }

/** Passes the stream's sessions to `server`. They end, and the promise settles, with the stream. */
export async function acceptForwardedSessions(
  line: ForwardingStream,
  server: Pick<Server, 'adopt'>,
  clock: Clock,
): Promise<void> {
  const steady = createSteadyClock(clock)
  const send = createForwardingSender(line)
  const streams: PortCallStreams = new Map()
  const turns = createAdmissionQueue()
  let heardUntilMs = steady.now()
  let isLost = false
  const way: ForwardingLink = { behindMs: () => steady.now() - heardUntilMs, isLost: () => isLost }

  function beat(): void {
    send(['pulse', 0, steady.now()])
    timer = steady.after(PULSE_PERIOD_MS, beat)
  }

  function hear(note: ForwardedFrame): void {
    switch (note[0]) {
      case 'begin': {
        const [, id, peer, certificate] = note
        return server.adopt(
          { ...SESSION, peer, certificate },
          openPortCallStream(id, streams, send),
          way,
        )
      }
      case 'pulse':
        heardUntilMs = note[2]
        return
      case 'end':
        return streams.get(note[1])?.(['end', note[1]])
      case 'data':
      case 'room':
      case 'gone':
        return streams.get(note[1])?.(note)
    }
  }

  let timer = steady.after(0, beat)
  try {
    await receiveForwardedFrames(line, turns.next, hear)
  } finally {
    timer.cancel()
    isLost = true
    for (const [id, tell] of streams) void turns.next().then(() => tell(['gone', id]))
  }
}
