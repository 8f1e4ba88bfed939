/** Defines the dialogs that create and manage disk images. */
import { IMAGE_CATALOG } from '@keelson/shared/image-catalog'
import { type Image, isSharedImage, qualifiedName, type Volume } from '@keelson/shared/model'
import { createImage, deleteImage, updateImage } from '@keelson/shared/web'
import { useIdentity } from '../data/index.ts'
import { bytes } from '../format.ts'
import {
  type Field,
  fileOf,
  nameField,
  TENANT_FIELD,
  type UseOptions,
  useOwner,
  useVolumeOptions,
  type Values,
} from '../forms/index.ts'
import type { Action, Managed } from './action.ts'
import { labelsAction } from './labels.ts'
import { sameSpec } from './preconditions.ts'
import { RemainingQuota } from './remaining-quota.tsx'
import { deleteAction } from './resource.ts'
import { specChanges } from './spec-changes.ts'
import { uploadFile } from './upload.ts'

/** The dry run comes before the upload, which computes the checksum. */
const UNKNOWN_SHA256 = '0'.repeat(64)

const useSourceOptions: UseOptions = () => [
  { value: 'file', label: 'Upload a file' },
  { value: 'catalog', label: 'Official cloud image' },
  { value: 'volume', label: 'Copy a volume' },
  {
    value: 'url',
    label: 'Download from a URL',
    disabled: useIdentity().value?.tenant !== undefined,
  },
]

const useAudienceOptions: UseOptions = (values) =>
  useOwner(values) ? [] : [{ value: 'all', label: 'All tenants' }]

const AUDIENCE_FIELD: Field = {
  name: 'audience',
  label: 'Available to',
  kind: 'choice',
  placeholder: 'Its owner only',
  useOptions: useAudienceOptions,
  when: ({ tenant }) => !tenant,
}

const visibilityOf = ({ audience, tenant }: Values): object =>
  tenant ? {} : { private: !audience }

const from = (source: string) => (values: Values) => values.source === source
const checksumOf = (sum = ''): Values => ({
  [sum.trim().length > 64 ? 'sha512' : 'sha256']: sum.trim(),
})

function checkFile(value: string): void {
  if (fileOf(value)?.size === 0) throw new Error('The file is empty')
}

/** Creates an image from the catalog, a file, a volume or a URL. */
export const CREATE_IMAGE: Action<Managed> = {
  title: 'New image',
  done: 'created',
  method: 'CreateImage',
  note: RemainingQuota,
  makes: ({ name = '', tenant }) => `image/${qualifiedName(tenant, name)}`,
  fieldsOf: () => [
    nameField('image'),
    TENANT_FIELD,
    {
      name: 'source',
      label: 'Source',
      kind: 'choice',
      initial: 'file',
      useOptions: useSourceOptions,
    },
    {
      name: 'catalog',
      label: 'System',
      kind: 'choice',
      required: true,
      when: from('catalog'),
      options: IMAGE_CATALOG.map(({ name, title }) => ({ value: name, label: title })),
    },
    {
      name: 'file',
      label: 'File',
      kind: 'file',
      required: true,
      when: from('file'),
      validate: checkFile,
      hint: 'qcow2, raw, ISO, VMDK or VHDX; also as xz, gz or zst.',
    },
    {
      name: 'volume',
      label: 'Volume',
      kind: 'choice',
      required: true,
      when: from('volume'),
      useOptions: useVolumeOptions,
    },
    {
      name: 'url',
      label: 'URL',
      kind: 'text',
      required: true,
      when: from('url'),
      errorPattern: /url/i,
    },
    {
      name: 'checksum',
      label: 'SHA-256 or SHA-512',
      kind: 'text',
      required: true,
      when: from('url'),
      errorPattern: /sha-?(256|512)/i,
    },
    AUDIENCE_FIELD,
  ],
  async run(_, values, context) {
    const { catalog, checksum, name = '', tenant = '', url, volume } = values
    const { dryRun, send } = context
    const file = fileOf(values.file)
    if (file) {
      const sha256 = dryRun ? UNKNOWN_SHA256 : await uploadFile(file, tenant, context)
      await send(createImage, {
        name,
        tenant,
        spec: { sha256, ...visibilityOf(values) },
        expectedSourceUid: '',
      })

      return `${name}: from ${file.name}, ${bytes(file.size)}`
    }

    const source = catalog ? { catalog } : volume ? { volume } : { url, ...checksumOf(checksum) }
    await send(createImage, {
      name,
      tenant,
      spec: { ...source, ...visibilityOf(values) },
      expectedSourceUid: values.volumeUid ?? '',
    })

    return `${name}: from ${catalog || volume || url}`
  },
}

/** Creates an image from the selected volume. */
export const IMAGE_FROM_VOLUME: Action<Volume> = {
  ...CREATE_IMAGE,
  title: 'Create image',
  isForOne: true,
  fieldsOf: () => [nameField('image'), AUDIENCE_FIELD],
  run: (row, values, context) =>
    CREATE_IMAGE.run(row, { ...values, volume: row.meta.name, volumeUid: row.meta.uid }, context),
}

/** Shares an administrator's image with all tenants, or makes it private. */
function visibilityAction(isShared: boolean): Action<Image> {
  return {
    title: isShared ? 'Share with tenants' : 'Make private',
    done: 'updated',
    method: 'UpdateImage',
    appliesTo(image) {
      const { catalog, private: isPrivate } = image.spec
      if (!isShared) return isSharedImage(image)

      // An image that is shared without anyone's choice can be confirmed.
      return !image.meta.tenant && (isPrivate ?? !catalog)
    },
    async run({ meta, spec }, _, { send }) {
      await send(updateImage, {
        name: meta.name,
        ...specChanges(spec, { ...spec, private: !isShared }),
        ...sameSpec(meta),
      })

      return isShared
        ? 'every tenant can use it, and read all its data'
        : 'is hidden from tenants; their volumes keep their data'
    },
  }
}

/** Actions on existing images, whose content is immutable. */
export const IMAGE_ACTIONS: readonly Action<Image>[] = [
  visibilityAction(true),
  visibilityAction(false),
  labelsAction('image'),
  {
    ...deleteAction(deleteImage, () => 'is removed; volumes created from it are kept'),
    loses: true,
  },
]
