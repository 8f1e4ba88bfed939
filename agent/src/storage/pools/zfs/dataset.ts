/**
 * Parses the output of `zfs list -Hp` into datasets. Pure: one line is one dataset, columns are in
 * the order asked for.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { PROPERTIES } from './names.ts'

/** A file system, volume or snapshot of ZFS. Numbers are bytes; what does not apply is 0. */
export interface Dataset {
  readonly name: string
  readonly type: string
  readonly guid: string
  /** Increases monotonically within a zpool, so it orders snapshots. */
  readonly createdTxg: number
  /** What can still be written, reservations of others aside. */
  readonly availableBytes: number
  readonly usedBytes: number
  /** What it shows, shared with others or not. */
  readonly referencedBytes: number
  readonly volumeBytes: number
  readonly reservedBytes: number
  /** What destroying it would free, its snapshots aside. */
  readonly ownBytes: number
  /** What was written since its latest snapshot, or since it was made. */
  readonly writtenBytes: number
  /** The snapshot it is a clone of. */
  readonly origin: string | undefined
  /** User properties of ours that are set or inherited. */
  readonly marks: Readonly<Partial<Record<keyof typeof PROPERTIES, string>>>
}

const MARKS = Object.entries(PROPERTIES) as [keyof typeof PROPERTIES, string][]
const COLUMNS = [
  'name',
  'type',
  'guid',
  'createtxg',
  'available',
  'used',
  'referenced',
  'volsize',
  'refreservation',
  'usedbydataset',
  'usedbyrefreservation',
  'written',
  'origin',
]

/** Value for `zfs list -o`. */
export const DATASET_COLUMNS = [...COLUMNS, ...MARKS.map(([, property]) => property)].join(',')

/** Reads the output of `zfs list -Hp -o DATASET_COLUMNS`. */
export function parseDatasets(text: string): Dataset[] {
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map(parseDataset)
}

function parseDataset(line: string): Dataset {
  const fields = line.split('\t')
  if (fields.length !== COLUMNS.length + MARKS.length) {
    throw new KeelsonError('INTERNAL', `zfs list printed ${JSON.stringify(line)}`)
  }

  const text = (column: string) => fields[COLUMNS.indexOf(column)] ?? '-'
  const number = (column: string) => (/^\d+$/.test(text(column)) ? Number(text(column)) : 0)
  const marks = MARKS.map(([key], index) => [key, fields[COLUMNS.length + index]] as const)
  return {
    name: text('name'),
    type: text('type'),
    guid: text('guid'),
    createdTxg: number('createtxg'),
    availableBytes: number('available'),
    usedBytes: number('used'),
    referencedBytes: number('referenced'),
    volumeBytes: number('volsize'),
    reservedBytes: number('refreservation'),
    // A snapshot has no parts; what only it holds is what it uses.
    ownBytes:
      text('type') === 'snapshot'
        ? number('used')
        : number('usedbydataset') + number('usedbyrefreservation'),
    writtenBytes: number('written'),
    origin: text('origin') === '-' ? undefined : text('origin'),
    marks: Object.fromEntries(marks.filter(([, value]) => value !== '-' && value !== '')),
  }
}
