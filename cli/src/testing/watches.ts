/** Fakes a volume watch stream with scripted events, for CLI tests. */
import type { Volume, WatchType } from '@keelson/shared/api'

/** A volume watch that sends these events and then idles; requests are recorded in `asked`. */
export function fakeVolumeWatch(
  asked: object[],
  steps: readonly (readonly [type: WatchType, volume?: Volume])[],
) {
  return async function* (request: object, { signal }: { readonly signal: AbortSignal }) {
    asked.push({ ...request })
    let resourceVersion = 7n
    for (const [type, volume] of steps) yield { type, volume, resourceVersion: ++resourceVersion }
    await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }))
  }
}
