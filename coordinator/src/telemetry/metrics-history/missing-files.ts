/**
 * Finds the metrics history that a peer has and this coordinator lacks. Files are append-only and
 * named per coordinator start, so only their tails need copying. Pure.
 */
import {
  filesToEvict,
  type MetricsFile,
  parseMetricsFileName,
  type RetentionLevel,
} from './retention.ts'

/** Where metrics can be copied from. */
export interface MetricsFileSource {
  files(): Promise<readonly MetricsFile[]>
  /** Bytes of a file from `offset` on; empty at its end. Raises NOT_FOUND. */
  piece(name: string, offset: number): Promise<Uint8Array>
}

/** Files of which the other has more, without those that would not be kept; the newest first. */
export function missingMetricsFiles(
  own: readonly MetricsFile[],
  others: readonly MetricsFile[],
  levels: readonly RetentionLevel[],
  now: number,
): readonly (MetricsFile & { readonly level: RetentionLevel })[] {
  const sizes = new Map(own.map(({ name, sizeBytes }) => [name, sizeBytes]))
  const more = others.filter(({ name, sizeBytes }) => sizeBytes > (sizes.get(name) ?? 0))
  const names = new Set(more.map(({ name }) => name))
  const together = [...own.filter(({ name }) => !names.has(name)), ...more]
  return levels.flatMap((level) => {
    const surplus = new Set(filesToEvict(together, level, now))
    return more
      .filter((file) => parseMetricsFileName(file.name)?.level === level.name && !surplus.has(file))
      .toSorted((a, b) => (a.name < b.name ? 1 : -1))
      .map((file) => ({ ...file, level }))
  })
}
