/** Client library example: prints all volumes, then each change until Ctrl-C. */
import { connect, VolumePhase, WatchType } from 'keelson'

const stop = new AbortController()
process.once('SIGINT', () => stop.abort())

using keelson = await connect({
  onInterruption: ({ message }) => process.stderr.write(`${message}; looking for another\n`),
})

try {
  for await (const step of keelson.volumes.watchVolumes({}, { signal: stop.signal })) {
    if (step.type === WatchType.WATCH_TYPE_BOOKMARK) process.stdout.write('that is all so far\n')

    const { meta, spec, status } = step.volume ?? {}
    if (!meta) continue

    const isReady = status?.phase === VolumePhase.VOLUME_PHASE_READY
    const isGone = step.type === WatchType.WATCH_TYPE_DELETED
    const state = isGone ? 'gone' : isReady ? 'ready' : 'not ready'
    process.stdout.write(`${meta.name}: ${spec?.sizeBytes} bytes, ${state}\n`)
  }
} catch (error) {
  if (!stop.signal.aborted) throw error
}
