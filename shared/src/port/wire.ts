/** Notes between two threads. Waking the other one is the dear part, so they go in bundles. */

/** A bundle is worked off without a break. */
const BUNDLE = 64

/** Notes that can wait wake the other thread at most this often. */
const PATIENCE_MS = 10

/** Sends a note after those before it; one that cannot wait leaves with this turn of the loop. */
export type Send<Note> = (note: Note, canWait?: boolean) => void

/** Makes a function that sends notes to the other end of a line. */
export function sendTo<Note>(line: { postMessage(bundle: Note[]): void }): Send<Note> {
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

/** Messages to a client that may be on their way, and those from it. */
export const ROOM = { out: 32, in: 16 }
/** Room is given back for so many at once. */
export const ROOM_STEP = 8
