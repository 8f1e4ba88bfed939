/** Renders a resource as an editable manifest, with only the fields that users set. */
import { contractOf } from '@keelson/shared/contract'
import { toYaml } from '../output/index.ts'
import type { AnyResource, Values } from '../resource/index.ts'

/** YAML with name, labels and spec. */
export function manifestText({ resource }: AnyResource, found: object): Promise<string> {
  const { item, message } = contractOf(resource)
  const { meta, spec } = message.toJSON(found) as { readonly meta?: Values; readonly spec?: Values }
  const { labels = {}, name, tenant } = meta ?? {}
  return toYaml({ [item]: { meta: { name, ...(tenant ? { tenant } : {}), labels }, spec } })
}
