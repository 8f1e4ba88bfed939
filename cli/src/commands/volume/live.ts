/** Shows one volume in the terminal, and redraws it in place on each change. */
import { type Volume, VolumeServiceService, WatchType } from '@keelson/shared/api'
import { watchSteps, watchTargetNotFound } from '../../noun/index.ts'
import { describe, size, timestamp, toneOf } from '../../output/index.ts'
import { type Session, streamEnd } from '../../verb/index.ts'
import { describeReplicas } from './describe.ts'
import { readyReplicaRatio, volumePhase } from './replicas.ts'
import { fetchResyncs } from './resyncs.ts'

/** Redraws the volume on every change, until it is deleted or the user interrupts. */
export async function drawVolume(session: Session, name: string): Promise<void> {
  const { terminal } = session
  const client = await session.client()
  const end = streamEnd(session)
  const { watchVolumes } = VolumeServiceService
  const steps = watchSteps(session, end, (resourceVersion, until) =>
    client.stream(watchVolumes, { labelSelector: '', resourceVersion, name }, until),
  )

  let drawnLines = 0
  try {
    for await (const { type, volume } of steps) {
      if (volume === undefined) {
        if (drawnLines === 0) throw watchTargetNotFound('volume', name)
        continue
      }

      const gone = type === WatchType.WATCH_TYPE_DELETED
      const picture = gone ? `volume/${name} is gone\n` : await drawingOf(session, volume)
      terminal.stdout.write(replacing(picture, drawnLines))
      drawnLines = picture.split('\n').length - 1
      if (gone) return
    }
  } catch (error) {
    if (!end.aborted) throw error
  }
}

async function drawingOf(session: Session, volume: Volume): Promise<string> {
  const description = describe(session.paint, session.format === 'wide')
  const phase = volumePhase(volume)
  const parts = [size(volume.spec?.sizeBytes), phase, `${readyReplicaRatio(volume)} ready`]
  const time = timestamp(new Date(session.terminal.clock.now()))
  description.line(`volume/${volume.meta?.name}: ${parts.join(', ')} (${time})`, toneOf(phase))
  describeReplicas(volume, description, await fetchResyncs(session, volume))
  return description.text()
}

/** The text in place of as many lines; a long line is cut, because one that wraps is two. */
function replacing(text: string, lines: number): string {
  const up = lines === 0 ? '' : `\x1b[${lines}A`
  return `${up}\x1b[J\x1b[?7l${text}\x1b[?7h`
}
