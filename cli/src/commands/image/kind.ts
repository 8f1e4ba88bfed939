/** Defines the table columns and detail view of VM disk images. */
import { type Image, type ImageCopy, imagePhaseToJSON } from '@keelson/shared/api'
import { isSharedImage } from '@keelson/shared/model'
import { type Column, enumLabel, exactSize, size, toneOf, yesNo } from '../../output/index.ts'
import { identityFields, type Kind, lifeFields, metaColumns } from '../../resource/index.ts'

/** An image's phase as a word. */
export function imagePhase({ status }: Image): string {
  return enumLabel(imagePhaseToJSON(status?.phase ?? 0), 'IMAGE_PHASE_')
}

/** How images are shown. */
export const imageKind: Kind<Image> = {
  singular: 'image',
  plural: 'images',
  id: ({ meta }) => meta?.name ?? '',
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'PHASE', cell: imagePhase, tone: toneOf },
    { title: 'SIZE', cell: ({ status }) => size(status?.sizeBytes || undefined), right: true },
    { title: 'FORMAT', cell: ({ status }) => status?.format ?? '' },
    { title: 'COPIES', cell: ({ status }) => String(status?.copies.length ?? 0), right: true },
    { title: 'SHARED', cell: (image) => yesNo(isSharedImage(image)) },
    { title: 'MESSAGE', cell: ({ status }) => status?.message ?? '' },
    { title: 'TENANT', cell: ({ meta }) => meta?.tenant ?? '', wide: true },
    { title: 'FROM', cell: sourceOf, wide: true },
    ...metaColumns<Image>(nowMs),
  ],
  describe(image, to, nowMs) {
    const { meta, spec, status } = image
    const phase = imagePhase(image)
    to.fields([
      ...identityFields(meta),
      ['Phase', phase, toneOf(phase)],
      ['Message', status?.message ?? '', 'warning'],
      ['Checked by', status?.node ?? ''],
      ['Size', status?.sizeBytes ? exactSize(status.sizeBytes) : ''],
      ['Format', status?.format ?? ''],
      ['Compression', status?.compression ?? ''],
      ['From', sourceOf(image)],
      ['Shared', yesNo(isSharedImage(image))],
      ['SHA-256', status?.sha256 ?? spec?.sha256 ?? ''],
      ['SHA-512', spec?.sha512 ?? ''],
      ...lifeFields(meta, nowMs),
    ])
    to.section('Copies:', (inner) => inner.table(COPIES, status?.copies ?? []))
  },
}

function sourceOf({ spec }: Image): string {
  if (spec?.catalog) return `catalog: ${spec.catalog}`
  return spec?.volume ? `volume/${spec.volume}` : (spec?.url ?? '')
}

const COPIES: readonly Column<ImageCopy>[] = [
  { title: 'VOLUME', cell: ({ volume }) => volume },
  { title: 'COMPLETE', cell: ({ written }) => yesNo(written) },
  { title: 'MESSAGE', cell: ({ message }) => message },
]
