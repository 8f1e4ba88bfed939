/** Defines the table columns and detail view of hardware profiles. */
import type { HardwareProfile } from '@keelson/shared/api'
import { profileSpecCodec } from '@keelson/shared/codec'
import type { HardwareProfileSpec } from '@keelson/shared/model'
import type { Deviation } from '@keelson/shared/profiles'
import { age, type Column } from '../../output/index.ts'
import { identityFields, type Kind, lifeFields } from '../../resource/index.ts'

/** The spec of a profile in the words of the model. */
export function decodeProfileSpec({ spec }: HardwareProfile): HardwareProfileSpec {
  return profileSpecCodec.read(spec, 'spec')
}

/** How profiles are shown. One of the library has neither version nor age. */
export const profileKind: Kind<HardwareProfile> = {
  singular: 'profile',
  plural: 'profiles',
  id: ({ meta }) => meta?.name ?? '',
  columns: profileColumns,
  describe: ({ meta }, to, nowMs) =>
    to.fields([...identityFields(meta), ...lifeFields(meta, nowMs)]),
}

function profileColumns(nowMs: number): readonly Column<HardwareProfile>[] {
  return [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    {
      title: 'VERSION',
      cell: (one) => (isCreated(one) ? String(one.meta?.generation) : 'library'),
    },
    { title: 'EXTENDS', cell: (one) => decodeProfileSpec(one).extends ?? '' },
    { title: 'AGE', cell: (one) => (isCreated(one) ? age(one.meta?.createdAt, nowMs) : '') },
    { title: 'DESCRIPTION', cell: (one) => decodeProfileSpec(one).description ?? '' },
  ]
}

function isCreated({ meta }: HardwareProfile): boolean {
  return (meta?.generation ?? 0n) > 0n
}

/** Columns of what is not as expected. */
export const deviationColumns: readonly Column<Deviation>[] = [
  { title: 'FACT', cell: ({ fact }) => fact },
  { title: 'EXPECTED', cell: ({ expected }) => expected },
  { title: 'ACTUAL', cell: ({ actual }) => actual },
  {
    title: 'SEVERITY',
    cell: ({ severity }) => severity,
    tone: (text) => (text === 'block' ? 'bad' : text === 'warn' ? 'warning' : 'plain'),
  },
]
