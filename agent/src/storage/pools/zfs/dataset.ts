/**
 * Parses the output of `zfs list -Hp` into datasets. Pure: one line is one dataset, columns are in
 * the order asked for.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { PROPERTIES } from './names.ts'

/** A ZFS file system, volume or snapshot. Sizes that do not apply to its type are 0. */
export interface Dataset {
  readonly name: string
  readonly type: string
  readonly guid: string
  /** Increases monotonically within a zpool, so it orders snapshots. */
  readonly createdTxg: number
  /** Writable space, excluding the reservations of other datasets. */
  readonly availableBytes: number
  readonly usedBytes: number
  /** The size of the dataset's data, including blocks shared with other datasets. */
  readonly referencedBytes: number
  readonly volumeBytes: number
  readonly reservedBytes: number
  /** The space that destroying the dataset would free, excluding its snapshots. */
  readonly ownBytes: number
  /** Bytes written since the latest snapshot, or since creation. */
  readonly writtenBytes: number
  /** For clones: the origin snapshot. */
  readonly origin: string | undefined
  /** Keelson's user properties, whether set locally or inherited. */
  readonly marks: Readonly<Partial<Record<keyof typeof PROPERTIES, string>>>
}

const USER_PROPERTIES = Object.entries(PROPERTIES) as [keyof typeof PROPERTIES, string][]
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
export const DATASET_COLUMNS = [
  ...COLUMNS,
  ...USER_PROPERTIES.map(([, property]) => property),
].join(',')

/** Reads the output of `zfs list -Hp -o DATASET_COLUMNS`. */
export function parseDatasets(text: string): Dataset[] {
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map(parseDataset)
}

/**
 * Parses one tab-separated line of `zfs list`: the native `COLUMNS`, then Keelson's user
 * properties, which become `marks`. ZFS prints "-" for a value that is unset or does not apply.
 */
function parseDataset(line: string): Dataset {
  const fields = line.split('\t')
  if (fields.length !== COLUMNS.length + USER_PROPERTIES.length) {
    throw new KeelsonError('INTERNAL', `zfs list printed ${JSON.stringify(line)}`)
  }

  const text = (column: string) => fields[COLUMNS.indexOf(column)] ?? '-'
  const number = (column: string) => (/^\d+$/.test(text(column)) ? Number(text(column)) : 0)
  const properties = USER_PROPERTIES.map(
    ([key], index) => [key, fields[COLUMNS.length + index]] as const,
  )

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
    // Snapshots have no `usedby*` breakdown. Their `used` counts only blocks unique to them.
    ownBytes:
      text('type') === 'snapshot'
        ? number('used')
        : number('usedbydataset') + number('usedbyrefreservation'),
    writtenBytes: number('written'),
    origin: text('origin') === '-' ? undefined : text('origin'),
    marks: Object.fromEntries(properties.filter(([, value]) => value !== '-' && value !== '')),
  }
}
