/** Who can use a disk image. */

/** The fields of an image, as a record or a message, that decide who sees it. */
interface ImageAccess {
  readonly meta?: { readonly tenant?: string | undefined } | undefined
  readonly spec?: { readonly private?: boolean | undefined } | undefined
}

/** Whether every tenant can create volumes from a stored image, and so read all of it. */
export function isSharedImage({ meta, spec }: ImageAccess): boolean {
  return !meta?.tenant && !spec?.private
}
