/** Flags that override the settings of a cloned or restored volume. */
import { labels, required, sizeBytes, text, wholeNumber } from '../../verb/index.ts'

/** What a new volume that is made of another one may have otherwise. */
export const copyFlags = {
  name: required(text('name', 'name of the new volume')),
  size: sizeBytes("size of the new volume (default and minimum: the source's size)"),
  class: text('name', "storage class of the new volume (default: the source's class)", {
    complete: 'class',
  }),
  replicas: wholeNumber(
    'count',
    'number of replicas (default: from the storage class, or else the source)',
    [1, 8],
  ),
  tenant: text('name', "tenant that owns the new volume (default: the source's tenant)"),
  label: labels('labels of the new volume; may be repeated'),
}

/** The request fields for `copyFlags`. */
export function copyRequestFields(flags: {
  readonly size: bigint | undefined
  readonly class: string | undefined
  readonly replicas: number | undefined
  readonly tenant: string | undefined
  readonly label: Readonly<Record<string, string>> | undefined
}) {
  return {
    sizeBytes: flags.size ?? 0n,
    storageClass: flags.class ?? '',
    replicas: flags.replicas ?? 0,
    tenant: flags.tenant ?? '',
    labels: { ...flags.label },
  }
}
