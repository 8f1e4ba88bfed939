/** Fetches resource names for completion, from the first page of a listing only. */
import { ClusterServiceService, DiskServiceService, type ObjectMeta } from '@keelson/shared/api'
import { contractOf, requestFor } from '@keelson/shared/contract'
import { qualifiedName } from '@keelson/shared/model'
import type { Client } from '../client/index.ts'
import type { Noun } from '../verb/index.ts'
import type { CompletionCandidate } from './command-line.ts'

/** Which names are wanted. */
export interface NameQuery {
  /** Word of a noun, or one of `NON_RESOURCE_NAMES`. */
  readonly kind: string
  /** The name so far. */
  readonly current: string
  readonly nouns: readonly Noun[]
}

type Names = (client: Pick<Client, 'call'>) => Promise<readonly CompletionCandidate[]>

/** What has names and is no resource of its own. */
export const NON_RESOURCE_NAMES: Readonly<Record<string, Names>> = {
  async disk(client) {
    const request = { node: '', pageSize: 1_000, pageToken: '' }
    const { disks } = await client.call(DiskServiceService.listDisks, request)
    return disks.map(({ disk, node }) => ({
      word: `${node}/${disk?.kernelName ?? ''}`,
      summary: [disk?.model, disk?.serial].filter(Boolean).join(' '),
    }))
  },
  async 'user-token'(client) {
    const { userTokens } = await client.call(ClusterServiceService.listUserTokens, {})
    return userTokens.map(({ id, user }) => ({ word: id, summary: user }))
  },
  async 'join-token'(client) {
    const { joinTokens } = await client.call(ClusterServiceService.listJoinTokens, {})
    return joinTokens.map(({ id, node }) => ({ word: id, summary: node }))
  },
}

/** What every listing has of one, and operations and profiles besides. */
interface Listed {
  readonly meta?: ObjectMeta
  readonly subject?: string
}

/** Names of a kind, with a few that do not begin with `current` at worst. */
export async function namesOf(
  { current, kind, nouns }: NameQuery,
  client: Pick<Client, 'call'>,
): Promise<readonly CompletionCandidate[]> {
  const other = NON_RESOURCE_NAMES[kind]
  if (other) return other(client)

  const resource = nouns.find(({ name }) => name === kind)?.resource
  if (resource === undefined) return []

  const { items, list } = contractOf(resource)
  const page = { nameFilter: current, pageSize: 1_000 }
  const answer: object = await client.call(list, requestFor(list, page))
  const { [items]: listed = [], library = [] } = answer as Readonly<Record<string, Listed[]>>

  // Pools with the same name on several nodes are one completion.
  const names = new Map(
    [...listed, ...library].map(({ meta, subject }) => [
      current.includes('/') ? qualifiedName(meta?.tenant, meta?.name ?? '') : meta?.name,
      subject,
    ]),
  )

  return [...names].map(([word = '', summary = '']) => ({ word, summary }))
}
