/** Pagination for CSI list calls. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Resource } from '../mirror/index.ts'

/** Before the name after which a page begins: what else comes as a token is none of ours. */
const AFTER = 'after '

/**
 * The items after `token` in order of name, `most` at most (0: all), and the token of the next
 * page. What is added or removed between two pages shifts nothing. Raises ABORTED for a token that
 * is none.
 */
export function paginateByName<T extends Resource>(
  items: readonly T[],
  most: number,
  token: string,
): { readonly items: readonly T[]; readonly nextToken: string } {
  if (token !== '' && !token.startsWith(AFTER)) {
    throw new KeelsonError('ABORTED', `invalid page token "${token}"; list again from the start`)
  }

  if (most < 0) throw new KeelsonError('INVALID_ARGUMENT', 'max_entries is negative')

  const nameOf = ({ meta }: T) => meta?.name ?? ''
  const rest = items
    .filter((item) => nameOf(item) > token.slice(AFTER.length))
    .sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1))

  const page = most === 0 ? rest : rest.slice(0, most)
  const isLast = page.length === rest.length
  return { items: page, nextToken: isLast ? '' : `${AFTER}${nameOf(page.at(-1)!)}` }
}
