import type { Fleet } from '../fleet/index.ts'

/** A function that brings something up to date: `update` gets the hosts that changed meanwhile. */
export function createFollower({ changes }: Fleet, update: (hosts: Int32Array) => void) {
  let seen = -1
  return (): void => {
    if (seen === changes.count) return
    update(changes.since(seen))
    seen = changes.count
  }
}

/** The thing for a request: one that was made for a like request lately, or a new one. */
export type Recent<R, T> = (request: R) => T

/** Keeps up to `capacity` things, none at 0. They are few: looking at all is quicker than a key. */
export function createRecent<R, T>(
  capacity: number,
  areAlike: (a: R, b: R) => boolean,
  make: (request: R) => T,
): Recent<R, T> {
  const kept: { readonly request: R; readonly thing: T; usedAt: number }[] = []
  let uses = 0
  return (request) => {
    let oldest = 0
    for (let at = 0; at < kept.length; at++) {
      const one = kept[at]!
      if (areAlike(one.request, request)) {
        one.usedAt = ++uses
        return one.thing
      }
      if (one.usedAt < kept[oldest]!.usedAt) oldest = at
    }
    const thing = make(request)
    if (capacity > 0)
      kept[kept.length < capacity ? kept.length : oldest] = { request, thing, usedAt: ++uses }
    return thing
  }
}
