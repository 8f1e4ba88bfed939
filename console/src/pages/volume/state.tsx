/** Derives a volume's status label, ready replicas and resync progress. */
import { isDiskful, type Resync, unreachedSoleCopy, type Volume } from '@keelson/shared/model'
import { State } from '../../components/index.ts'
import { useResyncs } from '../../data/index.ts'
import { percent } from '../../format.ts'
import { type StatusLabel, VOLUME_PHASES } from '../../status-labels.ts'

/** Copies that are there and equal. */
export const readyCopies = ({ status }: Volume) =>
  status.replicas.filter(
    (one) =>
      isDiskful(one) &&
      one.phase === 'Ready' &&
      unreachedSoleCopy(status.soleCopies ?? [], one) === undefined &&
      (one.replication === undefined || one.replication.disk === 'UpToDate'),
  )

/** The largest pool allocation of any replica; undefined until a node reports one. */
export function writtenBytes({ status }: Volume): number | undefined {
  const taken = status.replicas.filter(isDiskful).map(({ allocatedBytes }) => allocatedBytes)
  return Math.max(0, ...taken) || undefined
}

/** The copy that a volume gets at present. */
export function useResync({ meta }: Volume): Resync | undefined {
  return useResyncs().value?.resyncs.find(({ volume }) => volume === meta.name)
}

/** How much of a replica is in sync. */
export const resyncProgress = ({ spec }: Volume, { remainingBytes }: Resync) =>
  Math.max(0, 1 - remainingBytes / spec.sizeBytes)

/** Whether the volume cannot be written. The condition says why. */
export const isWaiting = ({ status }: Volume): boolean =>
  status.conditions.some((one) => one.type === 'Writable' && one.status === 'False')

export function volumeStatusLabel(volume: Volume): StatusLabel {
  const { status } = volume
  if (status.phase !== 'Failed' && isWaiting(volume)) return ['bad', 'Cannot write']
  if (status.phase === 'Pending' && status.move?.offline) return ['work', 'Moving offline']
  if (status.phase === 'Ready' && status.move) return ['work', 'Moving']
  return VOLUME_PHASES[status.phase]
}

/** The word, with how far a move is. */
export function VolumeState({
  of: volume,
  resync,
}: {
  readonly of: Volume
  readonly resync: Resync | undefined
}) {
  const [tone, word] = volumeStatusLabel(volume)
  const isCopied = tone === 'work' && resync !== undefined
  return (
    <State tone={tone}>
      {word}
      {isCopied && ` ${percent(resyncProgress(volume, resync))}`}
    </State>
  )
}
