/** Encodes and decodes the session frames on the forwarding stream between two coordinators. */
import type { SessionNote } from '@keelson/shared/api'
import type { DuplexSession } from '@keelson/shared/grpc'
import {
  type ClientFrame,
  createFrameSender,
  type Failure,
  packBytes,
  type SendFrame,
  type ServerFrame,
  unpackBytes,
} from '@keelson/shared/port'

/** A frame in either direction. */
export type ForwardedFrame =
  | ClientFrame
  | ServerFrame
  | ['begin', id: number, peer: string, certificate: Uint8Array]
  | ['pulse', id: 0, timeMs: number]

interface Bundle {
  readonly notes: SessionNote[]
}

/** Either end of the call. */
export type ForwardingStream = Pick<DuplexSession<Bundle, Bundle>, 'each' | 'send'>

/** A message of a session may be as large as one of the line: it goes in pieces of this size. */
const PART_BYTES = 256 * 1024

/** Returns a function that sends frames. Each session's flow control bounds the queue. */
export function createForwardingSender(line: ForwardingStream): SendFrame<ForwardedFrame> {
  // The stream's reader gets the reason that it closed.
  const post = (notes: SessionNote[]) => void line.send({ notes }).catch(() => undefined)
  return createFrameSender<ForwardedFrame>({
    postMessage(bundle) {
      let notes: SessionNote[] = []
      let sizeBytes = 0
      for (const written of bundle.flatMap(write)) {
        notes.push(written)
        const { value } = written.note!
        if (value instanceof Uint8Array) sizeBytes += value.length
        if (sizeBytes < PART_BYTES) continue

        post(notes)
        notes = []
        sizeBytes = 0
      }

      if (notes.length > 0) post(notes)
    },
  })
}

/** Passes frames to `hear`, one bundle per event loop turn. Settles with the stream. */
export function receiveForwardedFrames(
  line: ForwardingStream,
  turn: () => Promise<void>,
  hear: (note: ForwardedFrame) => void,
): Promise<void> {
  let parts = ''
  return line.each(async ({ notes }) => {
    await turn()

    for (const { note, session } of notes) {
      if (note?.$case === 'part') {
        parts += packBytes(note.value)
      } else if (note?.$case === 'message') {
        hear(['data', Number(session), parts + packBytes(note.value)])
        parts = ''
      } else if (note) {
        hear(read(Number(session), note))
      }
    }
  })
}

type Step = NonNullable<SessionNote['note']>

function write(note: ForwardedFrame): SessionNote[] {
  const session = BigInt(note[1])
  if (note[0] !== 'data') return [{ session, note: stepOf(note) }]

  const notes: SessionNote[] = []
  let rest = unpackBytes(note[2])
  for (; rest.length > PART_BYTES; rest = rest.subarray(PART_BYTES)) {
    notes.push({ session, note: { $case: 'part', value: rest.subarray(0, PART_BYTES) } })
  }

  notes.push({ session, note: { $case: 'message', value: rest } })
  return notes
}

function stepOf(note: Exclude<ForwardedFrame, { 0: 'data' }>): Step {
  switch (note[0]) {
    case 'begin':
      return { $case: 'begin', value: { peer: note[2], certificate: Buffer.from(note[3]) } }
    case 'head':
      return { $case: 'letIn', value: true }
    case 'room':
      return { $case: 'room', value: note[2] }
    case 'pulse':
      return { $case: 'pulseMs', value: note[2] }
    case 'end': {
      const { code = 0, details = '', trailers = {} }: Partial<Failure> = note[2] ?? {}
      const texts = Object.entries(trailers).map(([name, value]) => [name, String(value)])
      return { $case: 'end', value: { code, details, trailers: Object.fromEntries(texts) } }
    }
    default:
      return { $case: 'gone', value: true }
  }
}

function read(id: number, step: Exclude<Step, { $case: 'part' | 'message' }>): ForwardedFrame {
  switch (step.$case) {
    case 'begin':
      // A copy: it is kept for as long as the session, and would keep its whole bundle.
      return ['begin', id, step.value.peer, new Uint8Array(step.value.certificate)]
    case 'letIn':
      return ['head', id, 200, {}]
    case 'room':
      return ['room', id, step.value]
    case 'pulseMs':
      return ['pulse', 0, step.value]
    case 'end':
      return ['end', id, step.value.code === 0 ? undefined : step.value]
    case 'gone':
      return ['gone', id]
  }
}
