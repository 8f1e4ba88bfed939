/** Offers catalog images in the VM form, and imports one on first use. */
import { IMAGE_CATALOG } from '@keelson/shared/image-catalog'
import { type Image, localName } from '@keelson/shared/model'
import { ApiCallError, callApi, createImage, getImage } from '@keelson/shared/web'
import { type UseOptions, useImageOptions } from '../forms/index.ts'
import type { RunContext } from './action.ts'

const POLL_MS = 1_000

/** The existing images, then the other catalog entries, which also set the value `catalog`. */
export const useBootImageOptions: UseOptions = (values) => {
  const existing = useImageOptions(values)?.map((option) => ({ ...option, sets: { catalog: '' } }))
  if (!existing || values.source !== 'image') return existing

  const names = new Set(existing.map(({ value }) => localName(value)))
  const offered = IMAGE_CATALOG.filter(({ name }) => !names.has(name)).map(({ name, title }) => ({
    value: name,
    label: `${title} (download)`,
    sets: { catalog: name },
  }))

  return [...existing, ...offered]
}

/** Imports an image and waits until it is ready. Closing the dialog only ends the wait. */
export async function importCatalogImage(name: string, context: RunContext): Promise<void> {
  const started = await startImport(name, context)
  if (!started) return

  let { image } = started
  while (image?.status.phase === 'Pending') {
    await new Promise((resolve) => setTimeout(resolve, POLL_MS))
    context.signal.throwIfAborted()
    image = (await callApi(getImage, { name })).image
  }

  if (image?.status.phase !== 'Ready') throw new Error(`image ${name}: ${image?.status.message}`)
}

/** An earlier attempt of the same dialog, or another user, may have finished the import. */
async function startImport(
  name: string,
  { sendUnchecked }: RunContext,
): Promise<{ readonly image?: Image | undefined } | undefined> {
  try {
    return await sendUnchecked(createImage, {
      name,
      spec: { catalog: name },
      expectedSourceUid: '',
    })
  } catch (error) {
    if (!(error instanceof ApiCallError) || error.reason !== 'name-in-use') throw error

    const existing = await callApi(getImage, { name })
    if (existing.image?.spec.catalog !== name) throw error
    return existing
  }
}
