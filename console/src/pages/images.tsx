/** The page that lists and manages disk images and ISOs. */
import { type Image, isSharedImage } from '@keelson/shared/model'
import { getImage, listImages } from '@keelson/shared/web'
import type { JSX } from 'preact'
import {
  ActionButtons,
  CREATE_IMAGE,
  CREATE_VM,
  IMAGE_ACTIONS,
  NEW_RESOURCE,
} from '../actions/index.ts'
import { Facts, Section } from '../components/index.ts'
import { ago, bytes } from '../format.ts'
import type { StatusLabel } from '../status-labels.ts'
import { resourcePage } from './resource-list/index.ts'

const PHASES: Readonly<Record<Image['status']['phase'], StatusLabel>> = {
  Pending: ['work', 'Importing'],
  Ready: ['ok', 'Ready'],
  Failed: ['bad', 'Failed'],
  Deleting: ['work', 'Being deleted'],
}

export const Images = resourcePage({
  page: 'images',
  title: 'Images',
  noun: 'image',
  command: 'image',
  about: 'A VM boots from a cloud image or an installer ISO.',
  source: { method: listImages, on: ['image'], rowsOf: ({ images }) => images },
  get: getImage,
  rowOf: ({ image }) => image,
  stateOf: ({ status }: Image) => PHASES[status.phase],
  properties: [
    [
      'Disk size',
      ({ status }) => (status.sizeBytes ? bytes(status.sizeBytes) : '–'),
      '-status.sizeBytes',
    ],
    ['Format', ({ status }) => status.format || '–'],
    ['Created', ({ meta }) => ago(meta.createdAt), '-meta.createdAt'],
    [
      'Tenant',
      (image) => image.meta.tenant ?? (isSharedImage(image) ? 'shared' : 'administrator'),
      'meta.tenant',
    ],
  ],
  filters: { tenant: 'meta.tenant' },
  create: CREATE_IMAGE,
  actions: IMAGE_ACTIONS,
  sections: Source,
})

function originOf({ catalog, url, volume }: Image['spec']): string {
  if (catalog) return `${catalog} in the catalog`
  return url || (volume ? `volume ${volume}` : 'an uploaded file')
}

function Source({ of: { meta, spec, status } }: { readonly of: Image }): JSX.Element {
  const createVm = { ...CREATE_VM, preset: { image: meta.name, tenant: meta.tenant ?? '' } }
  return (
    <>
      {status.message && (
        <p class={status.phase === 'Failed' ? 'note warn' : 'note'}>{status.message}</p>
      )}
      <Section title="Source">
        <Facts
          of={[
            ['From', originOf(spec)],
            [
              spec.sha512 ? 'SHA-512' : 'SHA-256',
              spec.sha512 || spec.sha256 || status.sha256 || '–',
            ],
          ]}
        />
      </Section>
      <ActionButtons actions={[createVm]} rows={[NEW_RESOURCE]} noun="VM" small />
    </>
  )
}
