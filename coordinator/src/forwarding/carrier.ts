/**
 * The standby's end of a forwarding stream: relays frames between its agent connections and the
 * leader.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { failureOf } from '@keelson/shared/grpc'
import { type CallHead, createTurns, type Lane, type OfServer } from '@keelson/shared/port'
import { type Line, listenOn, type Note, sendOn } from './line.ts'

/** Relays agent sessions over one stream. */
export interface Carrier {
  /** Passes on a session whose client has shown this certificate. */
  carry(head: Pick<CallHead, 'peer'>, certificate: Uint8Array, lane: Lane): void
  sessionCount(): number
  /** Settles as the line does, and its sessions end. */
  readonly ended: Promise<void>
}

/** Dependencies of the relay. */
export interface CarrierParts {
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
export function startCarrier(line: Line, { behindMs, onPulse }: CarrierParts): Carrier {
  const send = sendOn(line)
  const hosts = new Map<number, (note: OfServer) => void>()
  const turns = createTurns()

  function end(note: OfServer): void {
    hosts.get(note[1])?.(note)
    hosts.delete(note[1])
  }
  function hear(note: Note): void {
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
        return hosts.get(note[1])?.(note)
    }
  }

  return {
    carry({ peer }, certificate, lane) {
      const tell = lane.pass((note) => {
        if (note[0] === 'gone') hosts.delete(note[1])
        send(note)
      })
      if (!tell) return
      hosts.set(lane.id, tell)
      send(['begin', lane.id, peer, certificate])
    },
    sessionCount: () => hosts.size,
    ended: listenOn(line, turns.next, hear).finally(() => {
      const failure = failureOf(BROKEN)
      for (const id of hosts.keys()) end(['end', id, failure])
    }),
  }
}
