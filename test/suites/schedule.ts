/** Which part of a test run starts next. */

/** What deciding needs to know of a part. */
export interface Planned {
  readonly name: string
  /** Parts that must have passed before; names that are not in the run do not count. */
  readonly after?: readonly string[]
  /** How many processors it keeps busy on average. */
  readonly load: number
}

/** Where a run stands, by names of parts. */
export interface Progress {
  readonly running: ReadonlySet<string>
  readonly passed: ReadonlySet<string>
  readonly failed: ReadonlySet<string>
}

/**
 * The first part of the list that may start: what it needs has passed, and its load fits beside
 * those that run. One part always runs, however large. `undefined` if there is none now.
 */
export function nextPart<P extends Planned>(
  parts: readonly P[],
  { running, passed, failed }: Progress,
  processors: number,
  mayStart: (part: P) => boolean = () => true,
): P | undefined {
  const busy = parts.reduce((sum, { name, load }) => sum + (running.has(name) ? load : 0), 0)
  const known = new Set(parts.map(({ name }) => name))
  return parts
    .filter(mayStart)
    .find(
      ({ name, after = [], load }) =>
        !running.has(name) &&
        !passed.has(name) &&
        !failed.has(name) &&
        after.every((needed) => passed.has(needed) || !known.has(needed)) &&
        (running.size === 0 || busy + load <= processors),
    )
}

/** A part that can never start, because one that it needs has failed. */
export function lostPart<P extends Planned>(
  parts: readonly P[],
  { failed }: Progress,
): P | undefined {
  return parts.find(
    ({ name, after = [] }) => !failed.has(name) && after.some((needed) => failed.has(needed)),
  )
}
