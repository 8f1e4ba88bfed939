/**
 * The standby's end of a forwarding stream: relays frames between its agent connections and the
 * leader.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { toPortFailure } from '@keelson/shared/grpc'
import {
  type CallHead,
  createAdmissionQueue,
  type PortCallStream,
  type ServerFrame,
} from '@keelson/shared/port'
import {
  createForwardingSender,
  type ForwardedFrame,
  type ForwardingStream,
  receiveForwardedFrames,
} from './stream.ts'

/** Relays agent sessions over one stream. */
export interface SessionRelay {
  /** Passes on a session whose client has shown this certificate. */
  carry(head: Pick<CallHead, 'peer'>, certificate: Uint8Array, stream: PortCallStream): void
  sessionCount(): number
  /** Settles as the line does, and its sessions end. */
  readonly ended: Promise<void>
}

export interface SessionRelayDeps {
  /** All agent messages that reached the standby longer ago than this have been processed. */
  behindMs(): number
  /** Called with each pulse; the first says that the other end leads. */
  onPulse(): void
}

/**
 * Not UNAVAILABLE, which would make the agent disconnect and handshake with another coordinator.
 */
const BROKEN = new KeelsonError(
  'CANCELLED',
  'the standby coordinator lost its connection to the leader; reconnect',
)

/** Begins to listen to the leader. */
export function startSessionRelay(
  line: ForwardingStream,
  { behindMs, onPulse }: SessionRelayDeps,
): SessionRelay {
  const send = createForwardingSender(line)
  const nodes = new Map<number, (note: ServerFrame) => void>()
  const turns = createAdmissionQueue()

  function end(note: ServerFrame): void {
    nodes.get(note[1])?.(note)
    nodes.delete(note[1])
  }

  function hear(note: ForwardedFrame): void {
    switch (note[0]) {
      case 'pulse':
        onPulse()
        return send(['pulse', 0, note[2] - behindMs()])
      case 'end':
        return end(['end', note[1], note[2]])
      case 'gone':
        return end(['cut', note[1]])
      case 'head':
      case 'data':
      case 'room':
        return nodes.get(note[1])?.(note)
    }
  }

  return {
    carry({ peer }, certificate, stream) {
      const tell = stream.pass((note) => {
        if (note[0] === 'gone') nodes.delete(note[1])

        send(note)
      })
      if (!tell) return

      nodes.set(stream.id, tell)
      send(['begin', stream.id, peer, certificate])
    },
    sessionCount: () => nodes.size,
    ended: receiveForwardedFrames(line, turns.next, hear).finally(() => {
      const failure = toPortFailure(BROKEN)
      for (const id of nodes.keys()) end(['end', id, failure])
    }),
  }
}
