/** Parses the names of per-node resources: "n1/local", or "local" if only one node has it. */
import type { Address } from '../resource/index.ts'
import { text } from '../verb/index.ts'

/** The name and node of "local" or "n1/local". */
export function parseNodeScopedName(
  name: string,
  node: string | undefined,
): { readonly name: string; readonly node: string } {
  const at = name.indexOf('/')
  if (at < 0 || node !== undefined) return { name, node: node ?? '' }
  return { name: name.slice(at + 1), node: name.slice(0, at) }
}

/** How requests name a per-node resource; `noun` is its kind, such as "pool". */
export function nodeScopedAddress(noun: string): Address {
  const summary = `node of the ${noun}, if the name exists on several nodes`
  return {
    flags: { node: text('name', summary, { complete: 'node' }) },
    request: (name, { node }) => parseNodeScopedName(name, node as string | undefined),
  }
}
