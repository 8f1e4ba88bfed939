/** Sends frames between threads in batches, because waking the other thread is the main cost. */

/** A bundle is worked off without a break. */
const BUNDLE = 64

/** Notes that can wait wake the other thread at most this often. */
const PATIENCE_MS = 10

/** Sends a frame in order. An urgent one leaves in this turn of the event loop. */
export type SendFrame<Note> = (note: Note, canWait?: boolean) => void

/** Creates the function that sends frames to the other thread. */
export function createFrameSender<Note>(line: {
  postMessage(bundle: Note[]): void
}): SendFrame<Note> {
  let bundle: Note[] = []
  let isDue = false

  /** Runs from when a note that could wait was sent. */
  let rest: NodeJS.Timeout | undefined

  function flush(): void {
    if (bundle.length > 0) line.postMessage(bundle)

    bundle = []
  }

  function flushNow(): void {
    isDue = false
    flush()
  }

  function endRest(): void {
    rest = bundle.length > 0 ? rest?.refresh() : undefined
    flush()
  }

  return (note, canWait = false) => {
    if (bundle.push(note) === BUNDLE) flush()
    if (canWait && rest) return
    if (canWait) rest = setTimeout(endRest, PATIENCE_MS)
    if (!isDue) setImmediate(flushNow)

    isDue = true
  }
}

/** The most messages in flight to and from a client. */
export const FLOW_WINDOW = { out: 32, in: 16 }
/** Flow control credit is returned for this many messages at once. */
export const FLOW_WINDOW_STEP = 8
