/** Names of what hosts have: "n1/local", or "local" where one host alone has such a thing. */
import type { Address } from '../resource/index.ts'
import { text } from '../verb/index.ts'

/** Name and host of something given as "local" or as "n1/local". */
export function parseOnHost(
  name: string,
  node: string | undefined,
): { readonly name: string; readonly node: string } {
  const at = name.indexOf('/')
  if (at < 0 || node !== undefined) return { name, node: node ?? '' }
  return { name: name.slice(at + 1), node: name.slice(0, at) }
}

/** How something on a host is named in requests; `noun` is "pool". */
export function onHost(noun: string): Address {
  const summary = `node of the ${noun}, if the name exists on several nodes`
  return {
    flags: { node: text('name', summary, { complete: 'node' }) },
    request: (name, { node }) => parseOnHost(name, node as string | undefined),
  }
}
